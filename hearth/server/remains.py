"""Waits for the processes of a killed server, which outlive their launcher for a moment."""

import errno
import logging
import os
import time

from hearth.config import Config
from hearth.net.listen import INHERITED, close_unix, sockets
from hearth.store.lock import AlreadyRunning, lock

logger = logging.getLogger(__name__)

WAIT_S = 3.0
"""Time for the processes of a killed server to end. A start that still finds them is refused."""

LOOK_S = 0.02
"""Interval of the looks at the data directory and the addresses."""


def wait_for_remains(config: Config) -> None:
    """Return once the data directory and the addresses are free, or after `WAIT_S`.

    A server that has stopped in order has removed its admin socket, and needs no wait.
    """
    if not os.path.exists(config.server.data / "admin.sock") or not _is_held(config):
        return
    logger.debug("waiting for the processes of an earlier server to end")
    latest = time.monotonic() + WAIT_S
    while _is_held(config) and time.monotonic() < latest:
        time.sleep(LOOK_S)


def _is_held(config: Config) -> bool:
    """Return whether another process has the lock or an address. The start reports other errors."""
    inherits = os.environ.get("LISTEN_PID") == str(os.getpid())
    own = [each for each in config.http.listen if each != INHERITED]
    if inherits and INHERITED not in config.http.listen:
        own = []
    try:
        os.close(lock(config.server.data))
        opened = sockets(own, [])
    except AlreadyRunning:
        return True
    except OSError as error:
        return error.errno == errno.EADDRINUSE
    close_unix(opened)
    for each in opened:
        each.close()
    return False
