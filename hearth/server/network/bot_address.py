"""Selects the one address to which a bot sends its media. Browsers can try several instead."""

from collections.abc import Sequence

from hearth.core.voice.ports import MediaEndpoint
from hearth.net.voice.protocol import VoiceClientInfo
from hearth.util.hosts import is_private, loopback_address, parse_ip


def select_bot_endpoint(
    client: VoiceClientInfo,
    listed: Sequence[MediaEndpoint],
    *,
    discovered: MediaEndpoint | None = None,
    public_port: int = 0,
    is_bridged: bool = False,
) -> MediaEndpoint:
    """Return where a bot reaches the media server. Bots know only IPv4.

    `listed` comes from the settings, and `discovered` from STUN or the router. `is_bridged` says
    that this server is in a container with its own network.
    """
    listed = [endpoint for endpoint in listed if ":" not in endpoint.host]
    remote_ip = client.remote_ip or client.ip
    if parse_ip(remote_ip) and not is_private(remote_ip):
        public = next((each for each in listed if not is_private(each.host)), discovered)
        return public or next(iter(listed), MediaEndpoint(client.media_ip, public_port))
    # Without `ip`, the operator has said that a bot's connection tells nothing about its media.
    local = _find_local(client, listed, public_port, is_bridged) if client.ip else None
    return local or next(iter(listed), MediaEndpoint(client.media_ip))


def _find_local(
    client: VoiceClientInfo, listed: Sequence[MediaEndpoint], public_port: int, is_bridged: bool
) -> MediaEndpoint | None:
    """Return an address that needs no hairpin NAT, if the bot is nearby.

    A port forwarder on this machine or in another container makes remote bots look local. Those
    have dialed a public name, though.
    """
    dialed, own = loopback_address(client.host) or client.host, MediaEndpoint(client.media_ip)
    is_internal = is_private(dialed) or (bool(dialed) and not {".", ":"} & {*dialed})
    for endpoint in (*listed, own) if is_internal else ():
        if endpoint.host == dialed:
            return endpoint
    # Rootless engines forward published ports from the container's own address.
    is_sidecar = is_internal and client.ip != own.host
    for endpoint in (own, *listed) if is_sidecar or not is_bridged else listed:
        if _is_neighbor(client.ip, endpoint.host):
            return endpoint
    if is_bridged and is_internal and "." in dialed and parse_ip(dialed):
        return MediaEndpoint(dialed, public_port)
    return None


def _is_neighbor(client_ip: str, host: str) -> bool:
    """Guess whether a client shares a site with `host`, whose netmask a container cannot know.

    The usual addresses of gateways don't count, because NAT can hide anybody behind them.
    """
    octets = client_ip.split(".")
    return octets[:2] == host.split(".")[:2] and octets[-1] not in ("1", "254")
