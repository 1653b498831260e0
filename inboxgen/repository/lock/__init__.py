"""The lock file, and its comparison with the files on disk."""
