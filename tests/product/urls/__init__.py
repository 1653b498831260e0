"""Every place that takes a URL."""
