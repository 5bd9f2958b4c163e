"""Ties a process's lifetime to its parent's."""

import contextlib
import ctypes
import os
import signal

from hearth.util.priority import prefer_oom_kill

_PR_SET_PDEATHSIG = 1


def exit_with_parent(parent: int, *, serves_clients: bool = False) -> bool:
    """Have the kernel kill this process when `parent` dies; return False if it already has.

    Unless the process `serves_clients`, it also becomes the OOM killer's first choice.
    """
    if not serves_clients:
        prefer_oom_kill()
    with contextlib.suppress(OSError, AttributeError):
        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
    return os.getppid() == parent
