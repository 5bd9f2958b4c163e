"""Creates the configured single sign-on providers."""

from typing import TYPE_CHECKING

from hearth.config import Config
from hearth.core.ports.clock import Clock

if TYPE_CHECKING:
    from hearth.net.outbound.oidc import OidcClient


def create_sso_providers(config: Config, clock: Clock) -> "dict[str, OidcClient]":
    """Return the providers of the sections `[sso.ID]`, by ID. None of them is contacted yet."""
    if not config.sso:
        return {}
    from hearth.net.outbound.oidc import OidcClient

    return {
        id: OidcClient(
            name=provider.name or id,
            issuer=provider.issuer or "",
            client_id=provider.client_id or "",
            client_secret=provider.client_secret,
            new_accounts=None if provider.new_accounts == "registration" else provider.new_accounts,
            clock=clock,
            hosts=config.outside.allowed_hosts,
            proxy=config.outside.proxy,
        )
        for id, provider in config.sso.items()
    }
