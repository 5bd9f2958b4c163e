"""Doctor checks for the server itself: its state, alerts and operators."""

import asyncio
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any, TypeVar

import msgspec

from hearth.commands.doctor.clock import check_clock, is_clock_synchronized
from hearth.commands.doctor.findings import Finding
from hearth.config import Config
from hearth.config.file_permissions import find_permission_problems
from hearth.core.ids import created_ms, set_corrections
from hearth.core.operator.models import alert_object
from hearth.core.users.auth.models import ACTIVE
from hearth.net.admin_client import send_admin_request
from hearth.store.data_directory import require_intact

if TYPE_CHECKING:
    from hearth.store.metadata import SqlMetadataStore

T = TypeVar("T")


class ServerQueryError(Exception):
    """The server runs, but rejects a call. `check_server` reports this for all checks."""


def query_server(config: Config, operation: str, body: object = None) -> dict[str, Any] | None:
    """Return the value of an operation, or None if no server runs. Raises `ServerQueryError`."""
    try:
        response = send_admin_request(
            config.server.data / "admin.sock", {"operation": operation, "body": body}
        )
    except (FileNotFoundError, ConnectionRefusedError):
        return None
    if "error" in response:
        raise ServerQueryError(response["error"].get("message", "The request failed."))
    return response["value"]


def check_server(config: Config) -> list[Finding]:
    """Check the state of the server, its settings, and the permissions of its secrets."""
    secrets = [
        Finding("secrets", "warning", *problem) for problem in find_permission_problems(config)
    ]
    remedy = "Correct the setting, and restart the server."
    settings = [Finding("settings", "warning", text, remedy) for text in _gather_warnings(config)]
    return [*_check_state(config), *settings, *secrets]


def _gather_warnings(config: Config) -> list[str]:
    """Return the doubts about this command's settings, and about the running server's."""
    report = None
    with suppress(ServerQueryError):  # `_check_state` reports it.
        report = query_server(config, "report_health")
    return [*dict.fromkeys([*config.source.warnings, *(report or {}).get("warnings", ())])]


def _check_state(config: Config) -> list[Finding]:
    """Check that the server responds or, if it is stopped, that its files are intact."""
    data = config.server.data.resolve()
    try:
        report = query_server(config, "report_health")
    except ServerQueryError as error:
        text = f"Cannot query the server: {error}"
        remedy = "If you have installed another version, restart Hearth. Otherwise, check its log."
        return [Finding("server", "trouble", text, remedy)]
    if report is not None:
        text = f"Hearth {report['version']} is running on {data}."
        if config.source.file is not None:
            text += f" These checks use the settings in {config.source.file.absolute()}."
        return [Finding("server", "ok", text)]
    if config.cluster.address is None:
        require_intact(data, uses_postgres=config.storage.metadata is not None)
    text = f"No server is running with the data in {data}, so some checks are incomplete."
    remedy = "Start the server, or point to it with --data or --config."
    return [Finding("server", "warning", text, remedy)]


def check_alerts(config: Config) -> list[Finding]:
    """List the active alerts as warnings. Each subject's own check decides the severity."""
    report = query_server(config, "list_alerts")
    if report is not None:
        alerts = report["alerts"]
    elif (stored := read_offline(config, lambda metadata: metadata.alerts())) is not None:
        alerts = msgspec.to_builtins(
            [alert_object(alert) for alert in stored if alert.raised_at_ms]
        )
    else:
        text = "The stored alerts cannot be read now."
        return [Finding("alerts", "warning", text, "Start Hearth, and run this command again.")]
    return [
        Finding(a["key"], "warning", f"Since {a['since'][:10]}: {a['text']}", a["remedy"])
        for a in alerts
    ] or [Finding("alerts", "ok", "There are no alerts.")]


def check_operators(config: Config) -> list[Finding]:
    """Check that someone gets the alerts."""
    report = query_server(config, "list_operators")
    if report is not None:
        active = [operator for operator in report["operators"] if operator["state"] == "active"]
        verified = {operator["username"]: operator["verified"] for operator in active}
    elif (stored := read_offline(config, lambda metadata: metadata.operators())) is not None:
        verified = {
            operator.username: operator.verified
            for operator in stored
            if operator.disabled == ACTIVE
        }
    else:
        return []
    if not verified:
        text = "No active account is an operator, so alerts reach only the log."
        remedy = "Run `hearth admin operator add USER` with your username."
        return [Finding("operators", "warning", text, remedy)]
    text = f"Alerts go to {', '.join(verified)}."
    if config.mail.server is not None and not any(verified.values()):
        text += " No operator has a confirmed email address, so no alerts are emailed."
        remedy = "Add an address in your account's settings, and open the link in the email."
        return [Finding("operators", "warning", text, remedy)]
    return [Finding("operators", "ok", text)]


def check_time(config: Config) -> list[Finding]:
    """Check the clock against the stored data, and that the system synchronises it."""
    report = query_server(config, "report_health")
    newest_ms = read_offline(config, _read_newest_ms) if report is None else report["newest_ms"]
    return check_clock(newest_ms, int(time.time() * 1000), is_clock_synchronized())


async def _read_newest_ms(metadata: "SqlMetadataStore") -> int:
    from hearth.runtime.clock_watch import load_history

    set_corrections((await load_history(metadata)).corrections)
    return created_ms(await metadata.greatest_id())


def read_offline(config: Config, read: "Callable[[SqlMetadataStore], Awaitable[T]]") -> T | None:
    """Read the metadata without a server, and without a lock that would block its startup.

    Return None if the database is unavailable, corrupt or from another version.
    """
    from hearth.store.metadata.backends import open_metadata_readonly
    from hearth.store.sql.wal import require_intact_wal

    async def work() -> T:
        require_intact_wal(config.server.data / "metadata.db")
        metadata = await open_metadata_readonly(config.server.data, config.storage.metadata)
        try:
            return await read(metadata)
        finally:
            await metadata.close()

    try:
        return asyncio.run(work())
    except Exception:  # noqa: BLE001 - each engine has errors of its own.
        return None
