"""The table of the checks that `hearth doctor` runs without a subcommand."""

from functools import partial

from hearth.commands.admin.stored_settings import load_stored_settings
from hearth.commands.doctor.backups import check_backups
from hearth.commands.doctor.findings import Finding
from hearth.commands.doctor.listeners import check_listening
from hearth.commands.doctor.network import check_network
from hearth.commands.doctor.passkeys import check_passkeys
from hearth.commands.doctor.resources import check_disk, check_memory
from hearth.commands.doctor.runner import Check, run_checks
from hearth.commands.doctor.server import check_alerts, check_operators, check_server, check_time
from hearth.commands.doctor.services import (
    check_bucket,
    check_cassandra,
    check_gifs,
    check_mail,
    check_nodes,
    check_postgres,
    check_push,
    check_valkey,
)
from hearth.commands.doctor.sso import check_sso
from hearth.commands.doctor.tls import check_tls
from hearth.commands.doctor.upgrades import check_versions
from hearth.commands.doctor.voice import check_voice
from hearth.config import Config
from hearth.config.secrets import collect_secrets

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
    ("gifs", check_gifs),
    ("voice", check_voice),
    ("database", check_postgres),
    ("messages", check_cassandra),
    ("counters", check_valkey),
    ("cluster", check_nodes),
    ("files", check_bucket),
    ("backups", check_backups),
    ("versions", check_versions),
    ("sso", check_sso),
    ("passkeys", check_passkeys),
    ("network", check_network),
)  # fmt: skip
"""The name and function of each check.

A check takes the configuration and returns findings. It works with or without a running server,
changes nothing, sends no email or notification, and reveals no secret. Every finding that is not
"ok" has a remedy.
"""

_USES_STORED_SETTINGS = {"operators", "mail", "push", "gifs", "voice", "backups", "versions"}
"""The checks that need the console settings."""


def check_all(config: Config, timeout_s: float) -> list[tuple[str, Finding]]:
    """Run all checks, and return each finding with the name of its check."""
    checks = {name: partial(_run_check, name, check) for name, check in CHECKS}
    return [
        (name, _redact(finding, config))
        for name, findings in run_checks(checks, config, timeout_s).items()
        for finding in findings
    ]


def _run_check(name: str, check: Check, config: Config) -> list[Finding]:
    config = load_stored_settings(config) if name in _USES_STORED_SETTINGS else config
    findings = check(config)
    return [_redact(finding, config) for finding in findings]


def _redact(finding: Finding, config: Config) -> Finding:
    """Remove secrets. Findings quote other servers, which can repeat a password."""
    text, todo = finding.text, finding.todo
    for secret in collect_secrets(config):
        text, todo = text.replace(secret, "…"), todo.replace(secret, "…")
    return finding._replace(text=text, todo=todo)
