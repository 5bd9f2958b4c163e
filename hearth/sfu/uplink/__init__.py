"""Finds the machine's upload limit during calls, and divides it between video and transfers."""
