"""The helpers for users' tests, and the checks of the generated test."""
