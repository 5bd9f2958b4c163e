"""Doctor check for accounts that the configured domain would lock out."""

import msgspec

from hearth.actions.operator.passkey_accounts import DOMAIN_REMEDY, describe_lockout
from hearth.actions.users.auth.passkey_protocol import relying_party
from hearth.commands.doctor.findings import Finding
from hearth.commands.doctor.server import query_server, read_offline
from hearth.config import Config
from hearth.core.users.auth.login_methods import PasskeyAccounts
from hearth.server.runtime_settings import build_runtime_settings


def check_passkeys(config: Config) -> list[Finding]:
    """Check the domain in the config file, which a running server may not use yet."""
    settings = build_runtime_settings(config, b"")
    dependent = _count_accounts(config, None)
    if settings.sso_only or not dependent.accounts:
        return []
    site = relying_party(settings.origin)
    domain = None if site is None else site.domain
    locked_out = _count_accounts(config, domain)
    if locked_out.accounts:
        return [Finding("passkeys", "warning", describe_lockout(locked_out, domain), DOMAIN_REMEDY)]
    text = (
        f"Some accounts have only passkeys, which work only on {domain}. Accounts:"
        f" {dependent.accounts}. Without a recovery key: {dependent.without_recovery_key}."
    )
    return [Finding("passkeys", "ok", text)]


def _count_accounts(config: Config, domain: str | None) -> PasskeyAccounts:
    report = query_server(config, "count_passkey_accounts", {"domain": domain})
    if report is not None:
        return msgspec.convert(report, PasskeyAccounts)
    stored = read_offline(config, lambda metadata: metadata.count_passkey_accounts(domain))
    return stored or PasskeyAccounts(0, 0)
