"""What every package needs to know about its `api`. This is not derived."""

IS_ASYNC = False
# The start of the error for a session of another kind.
API_NEEDS = "`api: sync` needs a"
