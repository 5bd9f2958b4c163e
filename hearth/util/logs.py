"""Logging setup: one `key=value` event per line, on standard error."""

import logging
import sys
import time
from typing import Literal

from hearth.util.text import escape_and_indent, escape_controls
from hearth.util.urls import strip_credentials

LogLevel = Literal["debug", "info", "warning", "error"]


class LineFormatter(logging.Formatter):
    """Writes `2026-01-31T12:00:00.123Z info hearth.net: session opened id=5`, tracebacks below."""

    def format(self, record: logging.LogRecord) -> str:
        """Return the line: UTC with milliseconds, level, logger and message."""
        timestamp = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(record.created))
        level = record.levelname.lower()
        # A line break inside a value must not look like a second event.
        message = escape_controls(record.getMessage())
        text = f"{timestamp}.{int(record.msecs):03d}Z {level} {record.name}: {message}"
        if record.exc_info:
            text += "\n" + escape_and_indent(self.formatException(record.exc_info))
        return strip_credentials(text)  # aiohttp's errors quote the proxy's URL.


def setup(level: LogLevel) -> None:
    """Log at `level` for Hearth, and at `warning` and above for libraries.

    Callers log IDs and counts, but never messages, tokens or users' addresses.
    """
    handler = logging.StreamHandler(sys.stderr)
    handler.setFormatter(LineFormatter())
    logging.basicConfig(level=logging.WARNING, handlers=[handler], force=True)
    logging.getLogger("hearth").setLevel(level.upper())
