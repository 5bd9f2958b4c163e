"""Outbound requests: push, email, link previews, SSO and imports, with SSRF protection."""
