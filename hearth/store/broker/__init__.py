"""Drivers of the broker: in memory, and in Valkey or Redis."""
