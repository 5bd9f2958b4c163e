"""Kills a command just before its Nth file system operation."""

import os
import signal
import sys
from itertools import count
from typing import Any

STEP_VARIABLE, DIRECTORY_VARIABLE = "TESTS_KILL_STEP", "TESTS_KILL_BELOW"
"""Environment variables: the number of the step, from 1, and the folder whose files count."""

_STEPS = {"os.link", "os.mkdir", "os.remove", "os.rename", "os.rmdir", "shutil.rmtree"}
_OPENS = {"open", "sqlite3.connect"}


def arm() -> None:
    """Count the steps from now on, if the environment asks for it."""
    if STEP_VARIABLE not in os.environ:
        return
    last, below, steps = int(os.environ[STEP_VARIABLE]), os.environ[DIRECTORY_VARIABLE], count(1)

    def step(event: str, args: tuple[Any, ...]) -> None:
        if (event in _STEPS or event in _OPENS) and below in str(args[0]) and next(steps) == last:
            os.kill(os.getpid(), signal.SIGKILL)

    sys.addaudithook(step)
