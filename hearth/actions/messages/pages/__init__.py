"""Shared pages, which several people edit."""
