"""Tells operators how many accounts depend on passkeys, which work on only one domain."""

from msgspec import Struct

from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.actions.users.auth.login_methods import passkey_domain
from hearth.core.operations import operation
from hearth.core.users.auth.login_methods import PasskeyAccounts
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import OperatorScope

DOMAIN_REMEDY = (
    "Keep or restore the previous domain in http.public_url or tls.names. Or tell users to choose"
    " Use a recovery key on the login page, and run `hearth admin user reset NAME` for the rest."
)


class DomainSelector(Struct):
    """A domain that the server may get. Without one, any other domain is meant."""

    domain: str | None = None


@operation()
async def count_passkey_accounts(scope: OperatorScope, body: DomainSelector) -> PasskeyAccounts:
    """Count the accounts that have only passkeys, of which none would work on a domain."""
    return await scope.runtime.metadata.count_passkey_accounts(body.domain)


def describe_lockout(count: PasskeyAccounts, domain: str | None) -> str:
    """Return the warning about accounts that have no passkey for `domain`."""
    return (
        f"Some accounts have only passkeys, which don't work on {domain or 'this address'}."
        f" Accounts: {count.accounts}. Without a recovery key: {count.without_recovery_key}."
    )


async def update_passkey_alert(runtime: Runtime) -> None:
    """Raise an alert for as long as a change of the domain locks accounts out."""
    domain = passkey_domain(runtime)
    count = await runtime.metadata.count_passkey_accounts(domain)
    if count.accounts and not runtime.settings.sso_only:
        await raise_alert(runtime, "passkey-domain", describe_lockout(count, domain), DOMAIN_REMEDY)
    else:
        await clear_alert(runtime, "passkey-domain")
