"""The parts of the commands `relay` and `outbox` that are the same for either API."""
