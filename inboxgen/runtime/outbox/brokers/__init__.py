"""The relay's calls to the brokers' clients."""
