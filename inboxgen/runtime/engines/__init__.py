"""Sets up the engines of commands and workers, and replaces their bad connections."""
