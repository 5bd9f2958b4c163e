"""Runs the `hearth` command in a separate process, as an operator does."""

import os
import pty
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import click

from tests.support import fork_server

TIMEOUT_S = 60

WITH_SMALL_FILES = """
import resource
from hearth.cli import main
resource.setrlimit(resource.RLIMIT_FSIZE, (100_000, 100_000))
main()
"""
"""A `program` that runs the command, which can then write no file of over 100 kB."""


def hearth(
    *words: str | Path, stdin: str = "", program: str = "", **env: str
) -> subprocess.CompletedProcess[str]:
    """Run `hearth WORDS`, or else a Python `program`, to its end. `env` adds to the environment."""
    with (
        tempfile.TemporaryFile() as given,
        tempfile.TemporaryFile() as out,
        tempfile.TemporaryFile() as err,
    ):
        given.write(stdin.encode())
        given.seek(0)
        reported = [str(word) for word in words]
        running = fork_server.start(
            reported, {**os.environ, **env}, err, stdin=given, stdout=out, program=program
        )
        try:
            code = running.wait(TIMEOUT_S)
        except subprocess.TimeoutExpired:
            running.kill()
            running.wait()
            raise
        for item in (out, err):
            item.seek(0)
        return subprocess.CompletedProcess(reported, code, out.read().decode(), err.read().decode())


def hearth_in_terminal(*words: str | Path, typed: str) -> subprocess.CompletedProcess[str]:
    """Run `hearth WORDS` with a terminal as its input, on which a line was typed."""
    controller, terminal = pty.openpty()
    program = (
        f"import os; os.dup2(os.open({os.ttyname(terminal)!r}, os.O_RDONLY | os.O_NOCTTY), 0)\n"
        "from hearth.cli import main; main()"
    )
    try:
        os.write(controller, f"{typed}\n".encode())
        return hearth(*words, program=program)
    finally:
        os.close(controller)
        os.close(terminal)


def commands(command: click.Command, path: tuple[str, ...]) -> Iterator[tuple[str, click.Command]]:
    """Return every command and group below `command`, by its full name."""
    yield " ".join(path), command
    if isinstance(command, click.Group):
        for name, item in command.commands.items():
            yield from commands(item, (*path, name))
