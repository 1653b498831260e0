"""The command `run`: the loop that is the same for every broker."""
