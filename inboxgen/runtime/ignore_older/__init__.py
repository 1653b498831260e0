"""`ignore_older`: skips a message if its entity already has a newer version."""
