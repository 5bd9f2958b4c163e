"""Turns the bytes of a user's file into text, so that every command reads it the same way.

Notepad can put a byte order mark before UTF-8, and PowerShell writes UTF-16.
"""

from json import detect_encoding

__all__ = ["decode_text", "detect_encoding"]


def decode_text(data: bytes, errors: str = "replace") -> str:
    """Decode a whole file, without its byte order mark. Streams use `detect_encoding`."""
    return data.decode(detect_encoding(data), errors)
