"""External effects: calls outside the database, made under a lease."""
