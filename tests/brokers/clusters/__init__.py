"""Workers on three-node clusters, whose nodes crash and freeze."""
