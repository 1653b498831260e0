"""What every command of `python -m <package>` shares."""
