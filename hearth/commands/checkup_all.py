"""The table of the checks that `hearth doctor` runs without a subcommand."""

from functools import partial
from importlib import import_module

from hearth.commands.checkup import Finding
from hearth.commands.checkup_runner import run_checks
from hearth.commands.stored_settings import with_console
from hearth.config import Config
from hearth.config.secrets import secrets_of

CHECKS: tuple[tuple[str, str], ...] = (
    ("server", "checkup_server.check_server"),
    ("alerts", "checkup_server.check_alerts"),
    ("operators", "checkup_server.check_operators"),
    ("ports", "checkup_ports.check_listening"),
    ("certificate", "checkup_tls.check_tls"),
    ("disk", "checkup_machine.check_disk"),
    ("clock", "checkup_server.check_time"),
    ("memory", "checkup_machine.check_memory"),
    ("mail", "checkup_services.check_mail"),
    ("push", "checkup_services.check_push"),
    ("voice", "checkup_voice.check_voice"),
    ("database", "checkup_services.check_postgres"),
    ("messages", "checkup_services.check_cassandra"),
    ("counters", "checkup_services.check_valkey"),
    ("cluster", "checkup_services.check_nodes"),
    ("files", "checkup_services.check_bucket"),
    ("backups", "checkup_backups.check_backups"),
    ("versions", "checkup_versions.check_versions"),
    ("sso", "checkup_sso.check_sso"),
)  # fmt: skip
"""Each check: its name, and its function in this folder, which gets the settings.

A check returns a list of `Finding`. It works with and without a running server, changes nothing,
sends no mail and no notification, and tells no secret. Each warning and trouble has a remedy.
"""

_OF_CONSOLE = {"operators", "mail", "push", "voice", "backups", "versions"}
"""The checks that need the settings of the console."""


def check_all(config: Config, within_s: float) -> list[tuple[str, Finding]]:
    """Run all checks, and return each finding with the name of its check."""
    checks = {name: partial(_check, name, path) for name, path in CHECKS}
    return [
        (name, _hidden(each, config))
        for name, found in run_checks(checks, config, within_s).items()
        for each in found
    ]


def _check(name: str, path: str, config: Config) -> list[Finding]:
    module, function = path.split(".")
    config = with_console(config) if name in _OF_CONSOLE else config
    found = getattr(import_module(f"hearth.commands.{module}"), function)(config)
    return [_hidden(each, config) for each in found]


def _hidden(finding: Finding, config: Config) -> Finding:
    """Remove secrets. Findings quote other servers, which can repeat a password."""
    text, todo = finding.text, finding.todo
    for each in secrets_of(config):
        text, todo = text.replace(each, "…"), todo.replace(each, "…")
    return finding._replace(text=text, todo=todo)
