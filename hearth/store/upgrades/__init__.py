"""Upgrades and the way back: snapshots of the data, rollbacks, and the program's own file."""
