"""Stores a route's requests, and gives them to the worker as a broker would."""
