"""Email addresses, templates, digests and the mailer interface."""
