"""The worker core, independent of any broker."""
