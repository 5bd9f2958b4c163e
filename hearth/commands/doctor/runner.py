"""Runs the doctor checks in parallel, isolated from each other.

Each check gets its own process, because a hung driver or DNS lookup cannot be interrupted.
"""

import logging
import multiprocessing
import signal
import time
from collections.abc import Callable, Mapping
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess

import click

from hearth.commands.doctor.findings import Finding
from hearth.commands.doctor.server import ServerQueryError
from hearth.config import Config
from hearth.core.ports.errors import StorageError, StorageOpenError

Check = Callable[[Config], list[Finding]]

_RETRY_HINT = "Then run `hearth doctor` again."


def run_checks(
    checks: Mapping[str, Check], config: Config, timeout_s: float
) -> dict[str, list[Finding]]:
    """Return each check's findings by name. A crash or timeout becomes a finding too."""
    forks = multiprocessing.get_context("fork")
    running: dict[str, tuple[BaseProcess, Connection]] = {}
    try:
        for name, check in checks.items():
            reader, writer = forks.Pipe(duplex=False)
            process = forks.Process(
                target=_run_in_child, args=(name, check, config, writer, timeout_s)
            )
            with writer:
                process.start()
            running[name] = process, reader
        deadline = time.monotonic() + timeout_s
        return {
            name: _read(name, reader, deadline, timeout_s) for name, (_, reader) in running.items()
        }
    finally:
        for process, reader in running.values():
            process.kill()
            process.join()
            reader.close()


def _run_in_child(
    name: str, check: Check, config: Config, writer: Connection, timeout_s: float
) -> None:
    logging.disable()  # The findings already explain each failure.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    # If the command is killed, a check that hangs must still end.
    signal.signal(signal.SIGALRM, signal.SIG_DFL)
    signal.alarm(int(timeout_s) + 60)
    writer.send([_with_remedy(finding) for finding in _collect_findings(name, check, config)])


def _collect_findings(name: str, check: Check, config: Config) -> list[Finding]:
    try:
        return check(config)
    except ServerQueryError as error:
        text = f"The server did not respond to this check: {error}"
        return [Finding(name, "warning", text, f"Check the server log. {_RETRY_HINT}")]
    except (StorageOpenError, StorageError, click.ClickException) as error:
        return [Finding(name, "trouble", str(error))]
    except OSError as error:
        where = f"{error.filename}: " if error.filename else ""
        text = f"The check failed: {where}{error.strerror or type(error).__name__}."
        remedy = "Run the command as the server's user, or as root."
        return [
            Finding(name, "trouble", text, remedy if isinstance(error, PermissionError) else "")
        ]
    except Exception as error:  # noqa: BLE001 - its text could contain a secret.
        return [_report_crash(name, type(error).__name__)]


def _with_remedy(finding: Finding) -> Finding:
    """Add a generic remedy where the text already contains one, as storage errors do."""
    if finding.state == "ok" or finding.todo:
        return finding
    return finding._replace(todo=f"Fix the problem, or the setting that causes it. {_RETRY_HINT}")


def _read(name: str, reader: Connection, deadline: float, timeout_s: float) -> list[Finding]:
    if not reader.poll(max(0.0, deadline - time.monotonic())):
        text = f"The check timed out after {timeout_s:g} s."
        remedy = (
            "Check that the server or service is running and that no firewall blocks it. If it is"
            " just slow, increase --timeout."
        )
        return [Finding(name, "trouble", text, remedy)]
    try:
        return reader.recv()
    except EOFError:
        return [_report_crash(name, "its process exited")]


def _report_crash(name: str, reason: str) -> Finding:
    remedy = "Run `hearth doctor` again. If the check fails again, report it as a bug."
    return Finding(name, "trouble", f"The check itself failed ({reason}).", remedy)
