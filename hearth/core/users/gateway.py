"""The gateway's URL and limits (Discord topic "Gateway", "Get gateway bot")."""

from msgspec import Struct

MAX_CONCURRENCY = 16
"""Shards of a bot that can identify concurrently."""


class GatewayObject(Struct, frozen=True):
    """The gateway's URL."""

    url: str


class SessionStartLimit(Struct, frozen=True):
    """The limits of a bot for IDENTIFY. `reset_after` is in milliseconds."""

    total: int
    remaining: int
    reset_after: int
    max_concurrency: int


class GatewayBotObject(Struct, frozen=True):
    """The gateway's URL and limits for a bot."""

    url: str
    shards: int
    session_start_limit: SessionStartLimit
