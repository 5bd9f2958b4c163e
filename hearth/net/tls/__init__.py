"""TLS: certificate loading, the ACME client and the local certificate authority."""
