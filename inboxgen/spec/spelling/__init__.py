"""Accepts the spellings that have only one meaning, by translating them before validation."""
