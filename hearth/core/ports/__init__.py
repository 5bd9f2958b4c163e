"""Interfaces that no single subject owns. The outer layers implement them."""
