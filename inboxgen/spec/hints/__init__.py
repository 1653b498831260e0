"""Writes the fix for a setting that is rejected, with the meaning and the values that its author gave it."""
