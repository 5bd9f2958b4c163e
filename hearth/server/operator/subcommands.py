"""Runs a `hearth` subcommand in a child process, with this server's configuration.

The console uses this for work that a command already does and that imports many modules.
"""

import asyncio
import os
from asyncio.subprocess import DEVNULL
from typing import BinaryIO, NamedTuple

from hearth.config import Config, env_var_name
from hearth.server.upgrades.installation import get_executable
from hearth.util import child_process

MAX_OUTPUT_BYTES = 1 << 20
"""Limit for each of stdout and stderr."""


class SubcommandResult(NamedTuple):
    """A command's exit code, its stdout, and its stderr without the "Error: " prefix."""

    code: int
    output: bytes
    error: str


def build_command(config: Config, *args: str) -> list[str]:
    """Return the command line of `hearth ARGS` for this server's data and configuration."""
    file, command = config.source.file, child_process.hearth_command(get_executable())
    command += [*args, "--data", str(config.server.data)]
    return [*command, f"--config={file}"] if file else command


async def run_command(
    config: Config, *args: str, timeout_s: float, detached: bool = False
) -> SubcommandResult:
    """Run `hearth ARGS`. A `detached` command survives this server's shutdown."""
    environment: dict[str, str] = {}
    if "http.listen" in config.source.names:  # It may come from `--listen`.
        environment[env_var_name("http", "listen")] = ",".join(config.http.listen)
    with _memory_file() as output, _memory_file() as errors:
        process = await child_process.start(
            build_command(config, *args), environment, stdin=DEVNULL, stdout=output, stderr=errors
        )
        try:
            async with asyncio.timeout(timeout_s):
                code = await process.wait()
        except TimeoutError:
            detached = False
            return SubcommandResult(1, b"", f"The command timed out after {timeout_s:.0f} seconds.")
        finally:
            if not detached:
                await child_process.stop(process)
        output.seek(0)
        errors.seek(0)
        error = errors.read(MAX_OUTPUT_BYTES).decode(errors="replace").strip()
        return SubcommandResult(code, output.read(MAX_OUTPUT_BYTES), error.rpartition("Error: ")[2])


def _memory_file() -> BinaryIO:
    """Return a file in memory. It needs no disk, and unlike a pipe it outlasts this server."""
    return os.fdopen(os.memfd_create("output"), "w+b")
