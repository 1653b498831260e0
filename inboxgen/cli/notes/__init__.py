"""The summary, notes and warnings of a run."""
