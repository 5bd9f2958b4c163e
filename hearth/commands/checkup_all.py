"""The table of the checks that `hearth doctor` runs without a subcommand."""

from functools import partial

from hearth.commands.checkup import Finding
from hearth.commands.checkup_backups import check_backups
from hearth.commands.checkup_machine import check_disk, check_memory
from hearth.commands.checkup_ports import check_listening
from hearth.commands.checkup_runner import Check, run_checks
from hearth.commands.checkup_server import check_alerts, check_operators, check_server, check_time
from hearth.commands.checkup_services import (
    check_bucket,
    check_cassandra,
    check_mail,
    check_nodes,
    check_postgres,
    check_push,
    check_valkey,
)
from hearth.commands.checkup_sso import check_sso
from hearth.commands.checkup_tls import check_tls
from hearth.commands.checkup_versions import check_versions
from hearth.commands.checkup_voice import check_voice
from hearth.commands.stored_settings import with_console
from hearth.config import Config
from hearth.config.secrets import secrets_of

CHECKS: tuple[tuple[str, Check], ...] = (
    ("server", check_server),
    ("alerts", check_alerts),
    ("operators", check_operators),
    ("ports", check_listening),
    ("certificate", check_tls),
    ("disk", check_disk),
    ("clock", check_time),
    ("memory", check_memory),
    ("mail", check_mail),
    ("push", check_push),
    ("voice", check_voice),
    ("database", check_postgres),
    ("messages", check_cassandra),
    ("counters", check_valkey),
    ("cluster", check_nodes),
    ("files", check_bucket),
    ("backups", check_backups),
    ("versions", check_versions),
    ("sso", check_sso),
)  # fmt: skip
"""Each check: its name, and its function, which gets the settings.

A check returns a list of `Finding`. It works with and without a running server, changes nothing,
sends no mail and no notification, and tells no secret. Each warning and trouble has a remedy.
"""

_OF_CONSOLE = {"operators", "mail", "push", "voice", "backups", "versions"}
"""The checks that need the settings of the console."""


def check_all(config: Config, within_s: float) -> list[tuple[str, Finding]]:
    """Run all checks, and return each finding with the name of its check."""
    checks = {name: partial(_check, name, check) for name, check in CHECKS}
    return [
        (name, _hidden(each, config))
        for name, found in run_checks(checks, config, within_s).items()
        for each in found
    ]


def _check(name: str, check: Check, config: Config) -> list[Finding]:
    config = with_console(config) if name in _OF_CONSOLE else config
    found = check(config)
    return [_hidden(each, config) for each in found]


def _hidden(finding: Finding, config: Config) -> Finding:
    """Remove secrets. Findings quote other servers, which can repeat a password."""
    text, todo = finding.text, finding.todo
    for each in secrets_of(config):
        text, todo = text.replace(each, "…"), todo.replace(each, "…")
    return finding._replace(text=text, todo=todo)
