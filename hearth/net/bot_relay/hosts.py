"""The hostnames that the relay answers for."""

SIDECAR_PORT = 443

GATEWAY_URL = "wss://gateway.discord.gg"

RELAY_HOST = "relay.hearth.internal"
"""Serves voice for a server without HTTPS. Discord must not get voice tokens, even by mistake."""

RELAY_PARAMETER = "relay"
"""A query parameter that makes the gateway advertise the two addresses above."""

PATH_PREFIXES = {
    "discord.com": "",
    "canary.discord.com": "",
    "ptb.discord.com": "",
    "discordapp.com": "",
    "gateway.discord.gg": "/gateway",
    "discord.gg": "/invite",
    "cdn.discordapp.com": "/cdn",
    "media.discordapp.net": "/media",
    RELAY_HOST: "/voice",
}
"""Where Hearth serves each host's content."""


def parse_host(authority: str) -> str:
    """Return the lowercase hostname in `HOST` or `HOST:PORT`."""
    return authority.partition(":")[0].lower().removesuffix(".")
