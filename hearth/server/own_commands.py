"""Runs a command of Hearth in a process of its own, with the settings of this server.

The console uses this for work that a command does already, and that loads many modules.
"""

import asyncio
import os
import sys
from contextlib import suppress
from typing import BinaryIO, NamedTuple

from hearth.config import Config, variable
from hearth.server.installation import executable

MOST_BYTES = 1 << 20
"""Bytes of each output that are read."""


class Done(NamedTuple):
    """The exit code of a command, its output, and its error without the first word."""

    code: int
    output: bytes
    error: str


def command_of(config: Config, *words: str) -> list[str]:
    """Return the command line of `hearth WORDS` for the data and the settings of this server."""
    program, file = executable(), config.source.file
    command = [str(program)] if program else [sys.executable, "-m", "hearth"]
    command += [*words, "--data", str(config.server.data)]
    return [*command, f"--config={file}"] if file else command


async def run_command(config: Config, *words: str, within_s: float, outlives: bool = False) -> Done:
    """Run `hearth WORDS`. A command that `outlives` this server is not killed when it stops."""
    environment = dict(os.environ)
    if "http.listen" in config.source.names:  # It may come from an option.
        environment[variable("http", "listen")] = ",".join(config.http.listen)
    with _file() as output, _file() as errors:
        process = await asyncio.create_subprocess_exec(
            *command_of(config, *words),
            stdin=asyncio.subprocess.DEVNULL,
            stdout=output,
            stderr=errors,
            env=environment,
        )
        try:
            async with asyncio.timeout(within_s):
                code = await process.wait()
        except TimeoutError:
            outlives = False
            return Done(1, b"", f"The command has not ended after {within_s:.0f} seconds.")
        finally:
            if process.returncode is None and not outlives:
                with suppress(ProcessLookupError):
                    process.kill()
        output.seek(0)
        errors.seek(0)
        error = errors.read(MOST_BYTES).decode(errors="replace").strip()
        return Done(code, output.read(MOST_BYTES), error.rpartition("Error: ")[2])


def _file() -> BinaryIO:
    """Return a file in memory. It needs no disk, and unlike a pipe it outlasts this server."""
    return os.fdopen(os.memfd_create("output"), "w+b")
