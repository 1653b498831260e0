"""The start of the error for a session of another kind. This is not derived."""

API_NEEDS = "`api: sync` needs a"
