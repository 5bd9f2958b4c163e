"""Seeds and time limits of the chaos tests."""

SEEDS = 200
"""Number of random failures in `make soak`."""

PAUSE_S, GAP_S = 5.0, 2.0
"""Longest pause of text and of sound in `make soak`. CI shares the machine, and does not
check them."""
