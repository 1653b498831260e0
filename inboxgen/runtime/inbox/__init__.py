"""What the runtime knows about one inbox, its markers and the results of a claim."""
