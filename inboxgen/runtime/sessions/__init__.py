"""Opens sessions from a factory, a scoped session or an engine."""
