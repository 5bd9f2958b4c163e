"""Models, validation and permission rules for application commands."""
