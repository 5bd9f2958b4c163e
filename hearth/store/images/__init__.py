"""Image and media processing in resource-limited child processes."""
