"""Tests of `extra_columns` in generated packages."""
