"""The manual steps that `new` and `regenerate` print."""
