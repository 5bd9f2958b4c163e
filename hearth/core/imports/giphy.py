"""Recognizes the GIFs that Slack's Giphy app and GIF picker link to."""

import re

_URL = re.compile(r"https://(media\d?|i)\.giphy\.com/")


def is_giphy(url: str) -> bool:
    """Return whether a URL leads to one of Giphy's image hosts."""
    return _URL.match(url) is not None
