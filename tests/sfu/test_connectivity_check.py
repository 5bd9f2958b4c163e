"""Connectivity checks without a call, which clients use to test their network."""

from aioice import stun

from hearth.core.voice.ports import PROBE_CREDENTIAL_TTL_S
from hearth.sfu.transport.ice_lite import IceLite
from hearth.sfu.transport.udp import SocketAddress

FAR: SocketAddress = ("198.51.100.7", 4321)


def request(ufrag: str, password: str) -> bytes:
    """Return a connectivity check with only the required attributes."""
    created = stun.Message(
        stun.Method.BINDING,
        stun.Class.REQUEST,
        attributes={"USERNAME": f"{ufrag}:x", "PRIORITY": 1, "ICE-CONTROLLING": 1},
    )
    created.add_message_integrity(password.encode())
    return bytes(created)


def test_a_valid_check_is_answered_and_stores_nothing() -> None:
    ice = IceLite()
    ufrag, password = ice.probe_credentials(now=100.0)
    requested = request(ufrag, password)
    found = ice.receive(requested, FAR, 100.0 + PROBE_CREDENTIAL_TTL_S - 1)
    assert found is not None
    agent, answer = found
    assert agent is None
    assert len(answer) < len(requested)
    reported = stun.parse_message(answer)
    assert reported.message_class is stun.Class.RESPONSE
    assert reported.attributes["XOR-MAPPED-ADDRESS"] == FAR
    assert reported.check_message_integrity(password.encode())
    assert ice.by_address == {}
    assert ice.by_ufrag == {}


def test_expired_and_forged_checks_get_no_answer() -> None:
    ice, other = IceLite(), IceLite()
    ufrag, password = ice.probe_credentials(now=100.0)
    late = 101.0 + PROBE_CREDENTIAL_TTL_S
    assert ice.receive(request(ufrag, password), FAR, late) is None
    # The expiry time in the username cannot be extended, and usernames cannot be invented.
    _, hour, rng = ufrag.split("+")
    for name in (f"+{int(hour, 16) + 99:x}+{rng}", f"++{rng}", f"+zz+{rng}", f"{ufrag}+", "+"):
        assert ice.receive(request(name, password), FAR, 100.0) is None
    assert ice.receive(request(ufrag, "0" * 32), FAR, 100.0) is None
    assert ice.receive(request(*other.probe_credentials(now=100.0)), FAR, 100.0) is None
