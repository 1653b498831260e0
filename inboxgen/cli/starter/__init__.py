"""The spec that `init` and `adopt` write, and that the first `new` completes."""
