"""Threads: starting, changing and listing them, and their members."""
