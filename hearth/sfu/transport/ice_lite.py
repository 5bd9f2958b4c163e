"""Sans-I/O ICE-lite (RFC 8445, section 2.5): maps addresses to browsers."""

from __future__ import annotations

import hashlib
import hmac
import secrets
from collections import OrderedDict
from typing import Protocol

from hearth.core.caches import BoundedDict
from hearth.core.voice.ports import PROBE_CREDENTIAL_TTL_S
from hearth.sfu.transport.aiortc_internals import build_check_response, is_authentic, parse_check
from hearth.sfu.transport.udp import SocketAddress, is_tcp

MAX_ADDRESSES_PER_AGENT = 8
"""Maximum verified addresses per browser, covering current and earlier networks."""

CHECKS_PER_S = 50.0
CHECK_BURST = 200.0
"""Rate limits for connectivity checks, per host and per verified address.

They allow 40 users behind one NAT to join simultaneously. A flood from one host or a spoofed
address doesn't affect connected users.
"""

MAX_TRACKED_HOSTS = 4096

MIN_FOLLOW_INTERVAL_S = 0.2
"""Each switch regroups the room's receivers."""


class IceListener(Protocol):
    """The browser connection that an agent belongs to (`hearth.sfu.transport.webrtc`)."""

    def on_check(self, agent: IceAgent) -> None:
        """Switch to the agent's current address, which has changed or was reverified."""
        ...

    def on_pong(self, token: int) -> None:
        """Handle the response to a ping."""
        ...

    def receive_handshake(self, data: bytes, address: SocketAddress, now: float) -> None:
        """Handle a DTLS datagram."""
        ...

    def receive_media(self, data: memoryview, now: float) -> None:
        """Handle an SRTP or SRTCP datagram."""
        ...


class IceAgent:
    """The ICE side of one browser connection."""

    def __init__(self, listener: IceListener, remote: str, ufrag: str) -> None:
        self.listener = listener
        self.ufrag = ufrag
        self.password = secrets.token_hex(16)
        self.remote = remote
        """The browser's username, which its checks must name."""
        self.address: SocketAddress | None = None
        """The destination: the nominated address, or until then the latest verified one."""
        self.nominated = False
        self.verified: OrderedDict[SocketAddress, None] = OrderedDict()
        self.checked_at = 0.0
        self._followed_at = -MIN_FOLLOW_INTERVAL_S

    def follow(self, address: SocketAddress, now: float) -> None:
        """Switch between UDP and TCP if the browser's media comes from another verified address.

        Firefox nominates every path that it checks, so the last nomination may not be its choice.
        """
        is_due = now - self._followed_at >= MIN_FOLLOW_INTERVAL_S
        if is_due and is_tcp(address) != is_tcp(self.address):
            self._followed_at = now
            self.address = address
            self.listener.on_check(self)


class CheckRateLimiter:
    """Rate limits per host or address. The oldest entries are forgotten."""

    def __init__(self) -> None:
        self._buckets = BoundedDict[str | SocketAddress, tuple[float, float]](MAX_TRACKED_HOSTS)

    def allow(self, source: str | SocketAddress, now: float) -> bool:
        """Return whether one more check is allowed, and count it if so."""
        tokens, at = self._buckets.get(source, (CHECK_BURST, now))
        tokens = min(CHECK_BURST, tokens + (now - at) * CHECKS_PER_S)
        allowed = tokens >= 1
        self._buckets[source] = (tokens - 1 if allowed else tokens, now)
        return allowed


class IceLite:
    """All agents of one socket. Their usernames begin with `name`."""

    def __init__(self, name: str = "") -> None:
        self._name = name
        self.by_ufrag: dict[str, IceAgent] = {}
        self.by_address: dict[SocketAddress, IceAgent] = {}
        self._limits = CheckRateLimiter()
        self._key = secrets.token_bytes(32)

    def create_agent(self, listener: IceListener, remote: str) -> IceAgent:
        """Return a new agent with a unique username."""
        ufrag = self._name + secrets.token_hex(4)
        while ufrag in self.by_ufrag:
            ufrag = self._name + secrets.token_hex(4)
        agent = self.by_ufrag[ufrag] = IceAgent(listener, remote, ufrag)
        return agent

    def probe_credentials(self, now: float) -> tuple[str, str]:
        """Return a username and password for a connection test.

        Checks that use them get a response for `PROBE_CREDENTIAL_TTL_S` seconds, with no other
        effect. This is stateless: the username contains its expiry, and only this server can derive
        the password.
        """
        ufrag = f"{self._name}+{int(now) + PROBE_CREDENTIAL_TTL_S:x}+{secrets.token_hex(4)}"
        return ufrag, self._password(ufrag)

    def _password(self, ufrag: str) -> str:
        return hmac.new(self._key, ufrag.encode(), hashlib.sha256).hexdigest()[:32]

    def _probe_password(self, ufrag: str, now: float) -> str | None:
        """Return the password for a name from `probe_credentials`, or None if it has expired."""
        parts = ufrag.split("+")
        try:
            expired = len(parts) != 3 or now > int(parts[1], 16)
        except ValueError:
            return None
        return None if expired else self._password(ufrag)

    def remove(self, agent: IceAgent) -> None:
        """Forget an agent and its addresses. Idempotent."""
        self.by_ufrag.pop(agent.ufrag, None)
        for address in agent.verified:
            if self.by_address.get(address) is agent:
                del self.by_address[address]
        agent.verified.clear()

    def remove_address(self, agent: IceAgent, address: SocketAddress) -> None:
        """Remove one of an agent's addresses, falling back to the previously verified one."""
        if self.by_address.get(address) is agent:
            del self.by_address[address]
        agent.verified.pop(address, None)
        if agent.address == address:
            agent.address = next(reversed(agent.verified), None)

    def receive(
        self, data: bytes, address: SocketAddress, now: float
    ) -> tuple[IceAgent | None, bytes] | None:
        """Handle a STUN datagram; return the response and the authenticated agent.

        The agent is None for a connection test. Returns None to stay silent, so unauthenticated
        senders learn nothing. Responses are smaller than requests.
        """
        host = normalize_host(address)
        if not self._limits.allow(address if address in self.by_address else host, now):
            return None
        check = parse_check(data)
        if check is None:
            return None
        agent = self.by_ufrag.get(check.local)
        if agent is None:
            password = self._probe_password(check.local, now)
            if password is None or not is_authentic(check, password):
                return None
            return None, build_check_response(check, password, host, address[1])
        if check.remote != agent.remote or not is_authentic(check, agent.password):
            return None
        agent.checked_at = now
        self._mark_verified(agent, address)
        if check.nominates or not agent.nominated:
            agent.address = address
            agent.nominated = agent.nominated or check.nominates
        return agent, build_check_response(check, agent.password, host, address[1])

    def _mark_verified(self, agent: IceAgent, address: SocketAddress) -> None:
        before = self.by_address.get(address)
        if before is not None and before is not agent:
            # A browser that reconnects may use the same port.
            before.verified.pop(address, None)
        self.by_address[address] = agent
        agent.verified[address] = None
        agent.verified.move_to_end(address)
        while len(agent.verified) > MAX_ADDRESSES_PER_AGENT:
            old = next(candidate for candidate in agent.verified if candidate != agent.address)
            del agent.verified[old]
            if self.by_address.get(old) is agent:
                del self.by_address[old]


def normalize_host(address: SocketAddress) -> str:
    """Return the host of an address without its interface, and IPv4 in its usual form."""
    host: str = address[0]
    return host.removeprefix("::ffff:").partition("%")[0]
