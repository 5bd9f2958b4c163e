"""The findings of `hearth doctor` about the server itself: its state, alerts and operators."""

import asyncio
import time
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, TypeVar

import msgspec

from hearth.commands.checkup import Finding, check_clock, kernel_clock
from hearth.config import Config
from hearth.config.permissions import permission_problems
from hearth.core.ids import created_ms
from hearth.core.models.accounts import ACTIVE
from hearth.core.models.operators import alert_object
from hearth.net.ask import ask
from hearth.store.whole import require_whole

if TYPE_CHECKING:
    from hearth.store.directory import SqlDirectory

T = TypeVar("T")


class NoAnswer(Exception):
    """The server runs, but refuses a call. `check_server` reports this for all checks."""


def consult(config: Config, operation: str) -> dict[str, Any] | None:
    """Return the value of an operation, or None if no server runs. Raises `NoAnswer`."""
    try:
        reply = ask(config.server.data / "admin.sock", {"operation": operation})
    except (FileNotFoundError, ConnectionRefusedError):
        return None
    if "error" in reply:
        raise NoAnswer(reply["error"].get("message", "The call failed."))
    return reply["value"]


def check_server(config: Config) -> list[Finding]:
    """Check the state of the server, and the permissions of its secrets."""
    secrets = [Finding("secrets", "warning", *each) for each in permission_problems(config)]
    return [*_check_state(config), *secrets]


def _check_state(config: Config) -> list[Finding]:
    """Check that the server runs and answers. Otherwise, check that its files are whole."""
    data = config.server.data.resolve()
    try:
        report = consult(config, "report_health")
    except NoAnswer as error:
        text = f"The server does not answer the questions of this command: {error}"
        todo = "If you have installed another version, restart Hearth. Otherwise, look at its log."
        return [Finding("server", "trouble", text, todo)]
    if report is not None:
        text = f"Hearth {report['version']} runs on {data}."
        if config.source.file is not None:
            text += f" These checks use the settings in {config.source.file.absolute()}."
        return [Finding("server", "ok", text)]
    if config.cluster.address is None:
        require_whole(data, elsewhere=config.storage.metadata is not None)
    text = f"No server is running with the data in {data}, so some checks are incomplete."
    todo = "Start the server, or name its directory with --data or its settings with --config."
    return [Finding("server", "warning", text, todo)]


def check_alerts(config: Config) -> list[Finding]:
    """List the alerts. They are warnings: the check of each subject says how bad it is."""
    report = consult(config, "list_alerts")
    if report is not None:
        alerts = report["alerts"]
    elif (stored := _stored(config, lambda directory: directory.alerts())) is not None:
        alerts = msgspec.to_builtins([alert_object(each) for each in stored if each.raised_at_ms])
    else:
        text = "The stored alerts cannot be read now."
        return [Finding("alerts", "warning", text, "Start Hearth, and run this command again.")]
    return [
        Finding(a["key"], "warning", f"Since {a['since'][:10]}: {a['text']}", a["remedy"])
        for a in alerts
    ] or [Finding("alerts", "ok", "There are no alerts.")]


def check_operators(config: Config) -> list[Finding]:
    """Check that somebody gets the alerts."""
    report = consult(config, "list_operators")
    if report is not None:
        active = [each for each in report["operators"] if each["state"] == "active"]
        verified = {each["username"]: each["verified"] for each in active}
    elif (stored := _stored(config, lambda directory: directory.operators())) is not None:
        verified = {each.username: each.verified for each in stored if each.disabled == ACTIVE}
    else:
        return []
    if not verified:
        text = "No active account is an operator, so alerts reach only the log."
        todo = "Run `hearth admin operator add USER` with your username."
        return [Finding("operators", "warning", text, todo)]
    text = f"Alerts go to {', '.join(verified)}."
    if config.mail.server is not None and not any(verified.values()):
        text += " No operator has a confirmed e-mail address, so no alert is mailed."
        todo = "Add an address in your account's settings, and open the link in the mail."
        return [Finding("operators", "warning", text, todo)]
    return [Finding("operators", "ok", text)]


def check_time(config: Config) -> list[Finding]:
    """Check the clock against the stored data, and that the system synchronises it."""
    report = consult(config, "report_health")
    if report is not None:
        newest_ms = report["newest_ms"]
    else:
        newest_ms = created_ms(_stored(config, lambda directory: directory.greatest_id()) or 0)
    return check_clock(newest_ms, int(time.time() * 1000), kernel_clock())


def _stored(config: Config, read: "Callable[[SqlDirectory], Awaitable[T]]") -> T | None:
    """Read the metadata without a server, and without a lock that would keep one from starting.

    Return None if they are away, damaged, or in the form of another version.
    """
    from hearth.store.metadata import open_metadata_copy

    async def work() -> T:
        directory = await open_metadata_copy(config.server.data, config.storage.metadata)
        try:
            return await read(directory)
        finally:
            await directory.close()

    try:
        return asyncio.run(work())
    except Exception:  # noqa: BLE001 - each engine has errors of its own.
        return None
