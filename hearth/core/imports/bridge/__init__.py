"""Models and rules of the two-way bridge to Discord."""
