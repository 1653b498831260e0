"""Reconcile the lock file with amended, squashed, renamed or moved files."""
