"""Models and rules for applications and their bots."""
