"""`hearth doctor`: diagnoses problems and suggests fixes."""

import json
import sys
import time
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from hearth.commands.admin.stored_settings import load_stored_settings
from hearth.commands.config import load_config, require_data
from hearth.commands.doctor.findings import Finding
from hearth.commands.formatting import pluralize
from hearth.net.admin_client import send_admin_request
from hearth.util.text import escape_and_indent

if TYPE_CHECKING:
    from hearth.config import Config
    from hearth.core.voice.ports import MediaRoute

_STATE_LABELS = {"ok": "ok", "warning": "warn", "trouble": "TROUBLE"}


@click.group(invoke_without_command=True)
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
@click.option(
    "--timeout",
    type=click.IntRange(1, 3600),
    default=10,
    metavar="SECONDS",
    help="Total timeout for all checks. Default: 10.",
)
@click.pass_context
def doctor(
    context: click.Context, config: Path | None, data: str | None, as_json: bool, timeout: int
) -> None:
    """Diagnose the server and the services that it uses.

    Without a subcommand, this runs all checks and exits with 1 if something is wrong. It sends no
    email or notification.
    """
    if context.invoked_subcommand is not None:
        options = {"config": config, "data": data, "as_json": as_json}
        context.default_map = {context.invoked_subcommand: {k: v for k, v in options.items() if v}}
        return
    from hearth.commands.doctor.registry import check_all

    settings = load_config(config, data)
    require_data(settings)
    results = check_all(settings, timeout)
    if as_json:
        document = {"findings": [{"check": name, **finding._asdict()} for name, finding in results]}
        _report([finding for _, finding in results], as_json, document)
    else:
        _report([finding._replace(subject=name) for name, finding in results], as_json)


@doctor.command()
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def voice(config: Path | None, data: str | None, as_json: bool) -> None:
    """Check voice connectivity to a running server. Exits with 1 on any problem."""
    settings = load_config(config, data)
    require_data(settings)
    findings, routes = _diagnose_voice(load_stored_settings(settings))
    rows = [
        {"protocol": route.protocol, "host": route.host, "port": route.port} for route in routes
    ]
    _report(findings, as_json, {"routes": rows})


@doctor.command()
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
@click.option(
    "--router-address",
    default="",
    metavar="ADDRESS",
    help="The WAN IPv4 address from your router's status page.",
)
def network(config: Path | None, data: str | None, as_json: bool, router_address: str) -> None:
    """Check whether the internet can reach a running server, and explain why not."""
    from hearth.commands.doctor.network import check_network
    from hearth.commands.doctor.runner import run_checks
    from hearth.core.operator.reachability import is_wan_address

    if router_address and not is_wan_address(router_address):
        message = "Enter the router's WAN IPv4 address, such as 100.64.12.7."
        raise click.BadParameter(message, param_hint="--router-address")
    settings = load_config(config, data)
    require_data(settings)
    check = partial(check_network, router_address=router_address)
    findings = run_checks({"network": check}, settings, timeout_s=30)["network"]
    text = f"No server is running with the data in {settings.server.data}."
    remedy = "Start the server, or point to it with --data or --config."
    _report(findings or [Finding("server", "trouble", text, remedy)], as_json)


@doctor.command()
@click.argument("user", metavar="USER")
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def push(user: str, config: Path | None, data: str | None, as_json: bool) -> None:
    """Send a test notification to a user's devices. Exits with 1 on any problem."""
    from hearth.commands.doctor import push

    settings = load_config(config, data)
    require_data(settings)
    local_findings = [*push.check_https(settings), *push.check_account(settings)]
    call: dict[str, Any] = {"operation": "report_push", "params": {}, "body": {"user": user}}
    try:
        response = send_admin_request(settings.server.data / "admin.sock", call)
    except OSError:
        text = f"No server is running with the data in {settings.server.data}, so nothing was sent."
        remedy = "Start the server, or point to it with --data or --config."
        _report([Finding("server", "trouble", text, remedy), *local_findings], as_json)
        return
    if "error" in response:
        raise click.ClickException(
            f"{user}: {response['error'].get('message', 'The call failed.')}"
        )
    report = response["value"]
    contact = push.check_contact(report["contact"])
    _report([*contact, *local_findings, *push.check_devices(user, report["devices"])], as_json)


def _report(
    findings: "Sequence[Finding]", as_json: bool, extra: Mapping[str, Any] | None = None
) -> None:
    """Print the findings, and exit with 1 if there is trouble. `extra` has further JSON fields."""
    problems = sum(finding.state == "trouble" for finding in findings)
    if as_json:
        value: dict[str, Any] = {"ok": not problems, **(extra or {})}
        value.setdefault("findings", [finding._asdict() for finding in findings])
        click.echo(json.dumps(value))
    else:
        for finding in findings:
            click.echo(
                escape_and_indent(
                    f"{_STATE_LABELS[finding.state]:8}{finding.subject}: {finding.text}"
                )
            )
            if finding.todo:
                click.echo(escape_and_indent(f"{'':8}→ {finding.todo}"))
        warnings = sum(finding.state == "warning" for finding in findings)
        last = f' Check the {pluralize(warnings, "line")} marked "warn".' if warnings else ""
        summaries = {0: "No problems found from here.", 1: "1 problem found."}
        click.echo(summaries.get(problems, f"{problems} problems found.") + last)
    if problems:
        sys.exit(1)


@doctor.command()
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def database(config: Path | None, data: str | None, as_json: bool) -> None:
    """Check the server's PostgreSQL database. Exits with 1 on any problem."""
    from hearth.commands.doctor.postgres import check_database

    settings = load_config(config, data)
    if settings.storage.metadata is None:
        require_data(settings)
    _report(check_database(settings.storage.metadata), as_json)


@doctor.command("cluster")
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of this node. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def cluster_command(config: Path | None, data: str | None, as_json: bool) -> None:
    """Check the cluster that this machine belongs to. Exits with 1 on any problem."""
    from hearth.commands.doctor.cluster import check_cluster

    settings = load_config(config, data)
    if settings.cluster.address is None:
        require_data(settings)
    _report(check_cluster(settings), as_json)


@doctor.command("messages")
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def messages_command(config: Path | None, data: str | None, as_json: bool) -> None:
    """Check the server's Cassandra keyspace. Exits with 1 on any problem."""
    from hearth.commands.doctor.cassandra import check_messages
    from hearth.store.messages.backend import read_keyspace_id

    settings = load_config(config, data)
    if settings.storage.messages is None:
        require_data(settings)
    _report(
        check_messages(settings.storage.messages, read_keyspace_id(settings.server.data)), as_json
    )


@doctor.command()
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def counters(config: Path | None, data: str | None, as_json: bool) -> None:
    """Check the Valkey or Redis servers. Exits with 1 on any problem."""
    import asyncio

    from hearth.commands.doctor.valkey import check_counters

    settings = load_config(config, data)
    if settings.storage.counters is None:
        require_data(settings)
    _report(asyncio.run(check_counters(settings)), as_json)


@doctor.command()
@click.argument("address")
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
def mail(address: str, config: Path | None, data: str | None) -> None:
    """Send a test email to ADDRESS. Exits with 1 and the reason if that fails."""
    # Only this command needs these modules.
    import asyncio
    import logging

    from hearth.core.notifications.email.templates import render_email, truncate_line
    from hearth.server.notifications.email import create_smtp_client

    settings = load_config(config, data)
    require_data(settings)
    settings = load_stored_settings(settings)
    server = create_smtp_client(settings)
    if server is None:
        raise click.ClickException("Email is off. Set mail.server and mail.sender.")
    logging.disable()  # The command prints the reason itself.
    name = truncate_line(settings.server.name)
    text = f"This is a test email from {name}. This server can now send email."
    sent = asyncio.run(server.send(render_email(address, f"Test email from {name}", [text])))
    if sent.result != "sent":
        raise click.ClickException(sent.reason)
    click.echo(f"{server.endpoint} accepted the email. Check the inbox and the spam folder.")
    if settings.http.public_url is None:
        click.echo("Set http.public_url, so that links in emails open on other machines.")


@doctor.command()
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def sso(config: Path | None, data: str | None, as_json: bool) -> None:
    """Check the single sign-on providers. Exits with 1 on any problem."""
    from hearth.commands.doctor.sso import check_sso

    settings = load_config(config, data)
    if not settings.sso:
        raise click.ClickException(
            "No provider is configured. Add an [sso.ID] section to the config file."
        )
    _report(check_sso(settings), as_json)


@doctor.command("files")
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def files_command(config: Path | None, data: str | None, as_json: bool) -> None:
    """Check the file storage bucket. Exits with 1 on any problem."""
    # Only this command needs these modules.
    import logging

    from hearth.commands.config import report_errors
    from hearth.commands.doctor.files import check_files

    settings = load_config(config, data)
    if settings.storage.files == "disk":
        require_data(settings)
    logging.disable()  # The findings already explain each failure.
    with report_errors(settings):
        findings = check_files(settings)
    _report(findings, as_json)


def _diagnose_voice(config: "Config") -> "tuple[Sequence[Finding], Sequence[MediaRoute]]":
    """Return all findings, and the routes to the media server."""
    # Only this command needs these modules.
    from hearth.commands.doctor.clock import check_clock, is_clock_synchronized
    from hearth.commands.doctor.tls import check_tls
    from hearth.commands.doctor.voice import check_connectivity, check_endpoint
    from hearth.core.voice.ports import MediaRoute

    now_s = time.time()
    local = [*check_endpoint(config), *check_tls(config)]
    call: dict[str, Any] = {"operation": "report_voice", "params": {}, "body": None}
    try:
        response = send_admin_request(config.server.data / "admin.sock", call)
    except OSError:
        text = f"No server is running with the data in {config.server.data}, so no port was tested."
        remedy = "Start the server, or point to it with --data or --config."
        clock = check_clock(None, int(now_s * 1000), is_clock_synchronized())
        return [Finding("server", "trouble", text, remedy), *clock, *local], []
    if "error" in response:
        raise click.ClickException(str(response["error"].get("message", "The request failed.")))
    report = response["value"]
    clock = check_clock(report["newest_ms"], report["wall_ms"], is_clock_synchronized())
    routes = [MediaRoute(**route) for route in report["routes"]]
    return [*check_connectivity(config, report), *clock, *local], routes
