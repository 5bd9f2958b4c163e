"""Sets up the email and push transports."""
