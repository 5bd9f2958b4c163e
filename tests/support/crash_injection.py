"""Kills a command just before its Nth file system operation."""

import os
import signal
import sys
from itertools import count
from pathlib import Path
from typing import Any

STEP_VARIABLE, DIRECTORY_VARIABLE = "TESTS_KILL_STEP", "TESTS_KILL_BELOW"
"""Environment variables: the number of the step, from 1, and the folder whose files count."""

MARKER_VARIABLE = "TESTS_KILL_AFTER"
"""An optional pattern in that folder. Once a file matches it, the next step is killed."""

_STEPS = {"os.link", "os.mkdir", "os.remove", "os.rename", "os.rmdir", "shutil.rmtree"}
_OPENS = {"open", "sqlite3.connect"}


def arm() -> None:
    """Count the steps from now on, if the environment asks for it."""
    if STEP_VARIABLE not in os.environ:
        return
    last, below, steps = int(os.environ[STEP_VARIABLE]), os.environ[DIRECTORY_VARIABLE], count(1)
    marker = os.environ.get(MARKER_VARIABLE)

    def step(event: str, args: tuple[Any, ...]) -> None:
        if (event not in _STEPS and event not in _OPENS) or below not in str(args[0]):
            return
        if next(steps) == last or (marker and any(Path(below).glob(marker))):
            os.kill(os.getpid(), signal.SIGKILL)

    sys.addaudithook(step)
