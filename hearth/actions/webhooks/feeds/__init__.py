"""Managing and polling feeds, and posting their entries."""
