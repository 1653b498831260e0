"""Runs a consumer on a delivery, and decides what becomes of it."""
