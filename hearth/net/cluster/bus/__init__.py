"""The cluster bus, which carries commits from leaders to workers through the broker."""
