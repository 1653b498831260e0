"""The runtime's `consume_*`: its transaction, and the inbox's own short ones."""
