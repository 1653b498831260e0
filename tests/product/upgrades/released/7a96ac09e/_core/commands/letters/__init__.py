"""The parts of the `dead-letters` command that run no consumer."""
