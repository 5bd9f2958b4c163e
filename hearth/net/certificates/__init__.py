"""Gets certificates: from an authority by ACME, or from an authority of this server."""
