"""`hearth doctor`: find problems of a server, and say how to solve them."""

import json
import sys
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from hearth.commands.operator import some
from hearth.commands.settings import require_data, settings
from hearth.commands.stored_settings import with_console
from hearth.edge.text import indented
from hearth.net.ask import ask

if TYPE_CHECKING:
    from hearth.commands.checkup import Finding
    from hearth.config import Config
    from hearth.core.ports.voice import Route

_MARKS = {"ok": "ok", "warning": "look", "trouble": "TROUBLE"}


@click.group(invoke_without_command=True)
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
@click.option(
    "--timeout",
    type=click.IntRange(1, 3600),
    default=10,
    metavar="SECONDS",
    help="Time for all checks together. Default: 10.",
)
@click.pass_context
def doctor(
    context: click.Context, config: Path | None, data: str | None, as_json: bool, timeout: int
) -> None:
    """Find problems of a server and of the services that it uses.

    Without a command, this checks everything and exits with 1 if something is wrong. It sends no
    mail and no notification.
    """
    if context.invoked_subcommand is not None:
        given = {"config": config, "data": data, "as_json": as_json}
        context.default_map = {context.invoked_subcommand: {k: v for k, v in given.items() if v}}
        return
    from hearth.commands.checkup_all import check_all

    chosen = settings(config, data)
    require_data(chosen)
    found = check_all(chosen, timeout)
    if as_json:
        named = {"findings": [{"check": name, **each._asdict()} for name, each in found]}
        _report([each for _, each in found], as_json, named)
    else:
        _report([each._replace(subject=name) for name, each in found], as_json)


@doctor.command()
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def voice(config: Path | None, data: str | None, as_json: bool) -> None:
    """Check everything that voice needs of a running server. Exits with 1 if something is wrong."""
    chosen = settings(config, data)
    require_data(chosen)
    findings, routes = _look(with_console(chosen))
    shown = [{"protocol": each.protocol, "host": each.host, "port": each.port} for each in routes]
    _report(findings, as_json, {"routes": shown})


@doctor.command()
@click.argument("user", metavar="USER")
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def push(user: str, config: Path | None, data: str | None, as_json: bool) -> None:
    """Send a test notification to the devices of a person. Exits with 1 if something is wrong."""
    from hearth.commands import checkup, checkup_push

    chosen = settings(config, data)
    require_data(chosen)
    own = [*checkup_push.check_https(chosen), *checkup_push.check_account(chosen)]
    call: dict[str, Any] = {"operation": "report_push", "params": {}, "body": {"user": user}}
    try:
        reply = ask(chosen.server.data / "admin.sock", call)
    except OSError:
        text = f"No server is running with the data in {chosen.server.data}, so nothing was sent."
        todo = "Start the server, or name its directory with --data or its settings with --config."
        _report([checkup.Finding("server", "trouble", text, todo), *own], as_json)
        return
    if "error" in reply:
        raise click.ClickException(f"{user}: {reply['error'].get('message', 'The call failed.')}")
    report = reply["value"]
    contact = checkup_push.check_contact(report["contact"])
    _report([*contact, *own, *checkup_push.check_devices(user, report["devices"])], as_json)


def _report(
    findings: "Sequence[Finding]", as_json: bool, more: Mapping[str, Any] | None = None
) -> None:
    """Print the findings, and exit with 1 if there is trouble. `more` has further JSON fields."""
    troubles = sum(each.state == "trouble" for each in findings)
    if as_json:
        value: dict[str, Any] = {"ok": not troubles, **(more or {})}
        value.setdefault("findings", [each._asdict() for each in findings])
        click.echo(json.dumps(value))
    else:
        for each in findings:
            click.echo(indented(f"{_MARKS[each.state]:8}{each.subject}: {each.text}"))
            if each.todo:
                click.echo(indented(f"{'':8}→ {each.todo}"))
        looks = sum(each.state == "warning" for each in findings)
        last = f' Check the {some(looks, "line")} marked "look".' if looks else ""
        said = {0: "No problems found from here.", 1: "1 problem found."}
        click.echo(said.get(troubles, f"{troubles} problems found.") + last)
    if troubles:
        sys.exit(1)


@doctor.command()
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def database(config: Path | None, data: str | None, as_json: bool) -> None:
    """Check the PostgreSQL database of the server. Exits with 1 if something is wrong."""
    from hearth.commands.checkup_database import check_database

    chosen = settings(config, data)
    if chosen.storage.metadata is None:
        require_data(chosen)
    _report(check_database(chosen.storage.metadata), as_json)


@doctor.command("cluster")
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory of this node. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def look_at_cluster(config: Path | None, data: str | None, as_json: bool) -> None:
    """Check the cluster that this machine belongs to. Exits with 1 if something is wrong."""
    from hearth.commands.checkup_cluster import check_cluster

    chosen = settings(config, data)
    if chosen.cluster.address is None:
        require_data(chosen)
    _report(check_cluster(chosen), as_json)


@doctor.command("messages")
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def look_at_messages(config: Path | None, data: str | None, as_json: bool) -> None:
    """Check the Cassandra keyspace of the server. Exits with 1 if something is wrong."""
    from hearth.commands.checkup_messages import check_messages
    from hearth.store.message_place import known_id

    chosen = settings(config, data)
    if chosen.storage.messages is None:
        require_data(chosen)
    _report(check_messages(chosen.storage.messages, known_id(chosen.server.data)), as_json)


@doctor.command()
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def counters(config: Path | None, data: str | None, as_json: bool) -> None:
    """Check the Valkey or Redis of the server. Exits with 1 if something is wrong."""
    import asyncio

    from hearth.commands.checkup_counters import check_counters

    chosen = settings(config, data)
    if chosen.storage.counters is None:
        require_data(chosen)
    _report(asyncio.run(check_counters(chosen.storage.counters)), as_json)


@doctor.command()
@click.argument("address")
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory of the server. Default: ./data.")
def mail(address: str, config: Path | None, data: str | None) -> None:
    """Send a test mail to ADDRESS. Exits with 1 and the reason if that fails."""
    # Only this command needs these modules.
    import asyncio
    import logging

    from hearth.core.letters import one_line, written
    from hearth.server.mail import mail_server

    chosen = settings(config, data)
    require_data(chosen)
    chosen = with_console(chosen)
    server = mail_server(chosen)
    if server is None:
        raise click.ClickException("Mail is off. Set server and sender in section [mail].")
    logging.disable()  # The command itself tells the reason of a failure.
    name = one_line(chosen.server.name)
    text = f"This is a test mail from {name}. People can get mail from this server now."
    sent = asyncio.run(server.send(written(address, f"Test mail from {name}", [text])))
    if sent.result != "sent":
        raise click.ClickException(sent.reason)
    click.echo(f"{server.place} accepted the mail. Look for it in the inbox and in spam.")
    if chosen.http.public_url is None:
        click.echo("Set public_url in [http], so that links in mails open on other machines.")


@doctor.command()
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def sso(config: Path | None, data: str | None, as_json: bool) -> None:
    """Check the providers for single sign-on. Exits with 1 if something is wrong."""
    from hearth.commands.checkup_sso import check_sso

    chosen = settings(config, data)
    if not chosen.sso:
        raise click.ClickException("There is no provider. Add a section [sso.ID] to the settings.")
    _report(check_sso(chosen), as_json)


@doctor.command("files")
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def look_at_files(config: Path | None, data: str | None, as_json: bool) -> None:
    """Check the bucket that has the files. Exits with 1 if something is wrong."""
    # Only this command needs these modules.
    import logging

    from hearth.commands.checkup_files import check_files
    from hearth.commands.settings import failures

    chosen = settings(config, data)
    if chosen.storage.files == "disk":
        require_data(chosen)
    logging.disable()  # The findings themselves tell the reason of a failure.
    with failures(chosen):
        findings = check_files(chosen)
    _report(findings, as_json)


def _look(config: "Config") -> "tuple[Sequence[Finding], Sequence[Route]]":
    """Return all findings, and the ways to the media server."""
    # Only this command needs these modules.
    from hearth.commands import checkup
    from hearth.commands.checkup_tls import check_tls
    from hearth.commands.checkup_voice import check_ways
    from hearth.core.ports.voice import Route

    now_s = time.time()
    here = [*checkup.check_endpoint(config), *check_tls(config)]
    call: dict[str, Any] = {"operation": "report_voice", "params": {}, "body": None}
    try:
        reply = ask(config.server.data / "admin.sock", call)
    except OSError:
        text = f"No server is running with the data in {config.server.data}, so no port was tested."
        todo = "Start the server, or name its directory with --data or its settings with --config."
        clock = checkup.check_clock(None, int(now_s * 1000), checkup.kernel_clock())
        return [checkup.Finding("server", "trouble", text, todo), *clock, *here], []
    if "error" in reply:
        raise click.ClickException(str(reply["error"].get("message", "The call failed.")))
    report = reply["value"]
    clock = checkup.check_clock(report["newest_ms"], report["wall_ms"], checkup.kernel_clock())
    routes = [Route(**each) for each in report["routes"]]
    return [*check_ways(config, report), *clock, *here], routes
