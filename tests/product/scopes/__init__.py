"""A seeded search for writes that a scoped session or a service loses, doubles or leaks."""
