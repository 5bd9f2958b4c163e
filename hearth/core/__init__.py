"""Models, events and rules. Pure code: no I/O, clock or randomness."""
