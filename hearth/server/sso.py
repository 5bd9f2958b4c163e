"""Makes the providers of single sign-on from the settings."""

from typing import TYPE_CHECKING

from hearth.config import Config
from hearth.core.ports.clock import Clock

if TYPE_CHECKING:
    from hearth.net.outside.oidc import Oidc


def providers_of(config: Config, clock: Clock) -> "dict[str, Oidc]":
    """Return the providers of the sections `[sso.ID]`, by ID. None of them is contacted yet."""
    if not config.sso:
        return {}
    from hearth.net.outside.oidc import Oidc  # Only servers with a provider need this module.

    return {
        id: Oidc(
            name=each.name or id,
            issuer=each.issuer or "",
            client_id=each.client_id or "",
            client_secret=each.client_secret,
            new_accounts=None if each.new_accounts == "registration" else each.new_accounts,
            clock=clock,
            hosts=config.outside.allowed_hosts,
            proxy=config.outside.proxy,
        )
        for id, each in config.sso.items()
    }
