"""The plugins of the process that runs the suite. SQLAlchemy's own plugin takes over pytest, so no other test can."""
