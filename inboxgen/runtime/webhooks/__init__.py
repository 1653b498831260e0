"""Verifies and answers webhooks, and stores them for a worker."""
