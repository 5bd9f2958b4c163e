"""The HTTP server: REST API, file downloads, the web client and the API reference."""
