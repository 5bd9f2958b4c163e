"""Background consumers of the message journal. Each has its own cursor."""
