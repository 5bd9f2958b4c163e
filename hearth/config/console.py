"""The section `[console]`: whether operators can run the server from the web client."""

from msgspec import Struct

from hearth.config.values import Boolean


class ConsoleConfig(Struct, frozen=True, kw_only=True):
    """The operator's console in the web client."""

    enabled: Boolean = True
    """Whether operators can manage people, communities and the server in the web client. With
    `false`, operators only get alerts, and all else needs `hearth admin`."""
