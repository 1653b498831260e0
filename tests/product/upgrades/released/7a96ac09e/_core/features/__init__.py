"""The parts of optional features that call neither a handler nor a session."""
