"""Online users, in one leader's memory, or in the table that a cluster gossips."""
