"""The manual as a website. Run `python -m website build` or `python -m website serve` in the repository's root."""
