"""Waits for the processes of a killed server, which outlive their supervisor for a moment."""

import errno
import logging
import os
import time

from hearth.config import Config
from hearth.net.listeners import INHERITED, bind_sockets, unlink_unix_sockets
from hearth.store.lock import AlreadyRunningError, lock_directory

logger = logging.getLogger(__name__)

EXIT_TIMEOUT_S = 3.0
"""How long a killed server's processes get to exit. Startup fails if any remain."""

POLL_INTERVAL_S = 0.02
"""Poll interval for the data directory lock and the addresses."""


def wait_for_orphans(config: Config) -> None:
    """Wait up to `EXIT_TIMEOUT_S` for the data directory and the addresses to be free.

    A clean shutdown removes the admin socket, in which case there is nothing to wait for.
    """
    if not os.path.exists(config.server.data / "admin.sock") or not _is_in_use(config):
        return
    logger.debug("waiting for the previous server's processes to exit")
    deadline = time.monotonic() + EXIT_TIMEOUT_S
    while _is_in_use(config) and time.monotonic() < deadline:
        time.sleep(POLL_INTERVAL_S)


def _is_in_use(config: Config) -> bool:
    """Return whether the lock or an address is in use. Startup reports other errors."""
    inherits = os.environ.get("LISTEN_PID") == str(os.getpid())
    addresses = [sock for sock in config.http.listen if sock != INHERITED]
    if inherits and INHERITED not in config.http.listen:
        addresses = []
    try:
        os.close(lock_directory(config.server.data))
        opened = bind_sockets(addresses, [])
    except AlreadyRunningError:
        return True
    except OSError as error:
        return error.errno == errno.EADDRINUSE
    unlink_unix_sockets(opened)
    for sock in opened:
        sock.close()
    return False
