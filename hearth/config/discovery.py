"""The section `[discovery]`: whether people can find communities without an invite."""

from msgspec import Struct

from hearth.config.values import Boolean


class DiscoveryConfig(Struct, frozen=True, kw_only=True):
    """The list of communities on this server."""

    enabled: Boolean = True
    """Whether communities can choose to be listed. Everybody with an account here can find and join
    a listed community. With `false`, no community is listed, and joining needs an invite."""
