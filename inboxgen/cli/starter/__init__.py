"""The spec that `init` and `adopt` write."""
