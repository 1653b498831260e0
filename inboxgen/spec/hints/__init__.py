"""Fixes for rejected settings: the nearest name and a fixed example, never a rewrite of the values."""
