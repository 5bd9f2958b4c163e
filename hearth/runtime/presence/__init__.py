"""Who is online: in one leader's memory, or in the table that a cluster gossips."""
