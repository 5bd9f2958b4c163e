"""Ties a process's lifetime to its parent's."""

import contextlib
import ctypes
import os
import signal
import sys
from collections.abc import Callable

from hearth.util import signals
from hearth.util.priority import prefer_oom_kill, set_low_priority

_PR_SET_PDEATHSIG = 1


def init_child(set_priority: Callable[[], None] = set_low_priority) -> None:
    """Set up a process that `child_process.start_module` started. Exit if its parent is gone."""
    # Terminals and systemd signal the whole process group, but the server stops its children.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)
    signals.unblock()
    if not exit_with_parent(int(sys.argv[1])):
        sys.exit()
    set_priority()


def exit_with_parent(parent: int, *, serves_clients: bool = False) -> bool:
    """Have the kernel kill this process when `parent` dies; return False if it already has.

    Unless the process `serves_clients`, it also becomes the OOM killer's first choice.
    """
    if not serves_clients:
        prefer_oom_kill()
    with contextlib.suppress(OSError, AttributeError):
        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
    return os.getppid() == parent
