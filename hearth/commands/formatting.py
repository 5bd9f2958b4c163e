"""Formats sizes, counts and times for terminal output."""

import time


def format_size(count: int) -> str:
    """Return a number of bytes in a readable unit."""
    for step, unit in ((1e12, "TB"), (1e9, "GB"), (1e6, "MB"), (1e3, "kB")):
        if count >= step:
            return (
                f"{count / step:.1f} {unit}" if count < 10 * step else f"{count / step:.0f} {unit}"
            )
    return pluralize(count, "byte")


def pluralize(count: int, noun: str) -> str:
    """Return a count with its noun, such as "2 files"."""
    return f"{count} {noun}{'' if count == 1 else 's'}"


def format_time(wall: float) -> str:
    """Format a Unix time in UTC."""
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(wall))
