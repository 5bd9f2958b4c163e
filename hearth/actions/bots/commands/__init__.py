"""Slash and context menu commands: registration, permissions and invocation."""
