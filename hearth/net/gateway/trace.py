"""Debug logging of gateway frames: opcode, event name and size.

Content and tokens are never logged. Above debug level this costs nothing, because sessions write
directly to their transport.
"""

import logging
from collections.abc import Callable

import msgspec
from msgspec import Struct

from hearth.net.gateway.session import LazyPayload, Session

logger = logging.getLogger(__name__)

Write = Callable[[bytes], None]


class _Opcode(Struct):
    op: int


def log_received(data: bytes, session: Session | None) -> None:
    """Log an incoming message."""
    if logger.isEnabledFor(logging.DEBUG):
        try:
            op = str(msgspec.json.decode(data, type=_Opcode).op)
        except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
            op = "unreadable"
        logger.debug("< op=%s bytes=%d session=%s", op, len(data), _name(session))


def log_sent(op: int, d: bytes, session: Session | None) -> None:
    """Log an outgoing non-dispatch payload."""
    logger.debug("> op=%d bytes=%d session=%s", op, len(d), _name(session))


def log_close(arrow: str, code: int, session: Session | None) -> None:
    """Log a close frame: `<` from the client, `>` to the client."""
    logger.debug("%s close=%d session=%s", arrow, code, _name(session))


def wrap_writer(session: Session, write: Write) -> Write:
    """Return `write`, or at level debug a function that also logs the events that it writes."""
    if not logger.isEnabledFor(logging.DEBUG):
        return write
    logged = session.sent

    def log_and_write(data: bytes) -> None:
        # The session counts events as sent before it writes them.
        nonlocal logged
        for s in range(logged + 1, session.sent + 1):
            event = session.events[s - session.base - 1]
            payload = event.payload if isinstance(event, LazyPayload) else event
            logger.debug(
                "> op=0 t=%s s=%d bytes=%d session=%s", payload.t, s, len(payload.d), session.id
            )
        logged = session.sent
        write(data)

    return log_and_write


def _name(session: Session | None) -> str:
    return "-" if session is None else session.id
