"""What becomes of a delivery: the decisions, and the rules that choose them."""
