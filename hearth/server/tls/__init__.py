"""HTTPS: certificate issuance and renewal, and the first-run setup page."""
