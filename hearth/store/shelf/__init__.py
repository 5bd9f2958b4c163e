"""Drivers of the port `Shelf`: Valkey or Redis, and memory."""
