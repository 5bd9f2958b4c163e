"""Limits of connectivity checks: a flood from one address does not affect connected clients."""

from aioice import stun

from hearth.sfu.transport.ice_lite import CHECK_BURST, CHECKS_PER_S, IceAgent, IceLite

HERE, THERE, GARBAGE = ("192.0.2.1", 4000), ("192.0.2.1", 4001), ("192.0.2.1", 9)


def check(agent: IceAgent) -> bytes:
    """Return a connectivity check as browsers send it."""
    message = stun.Message(stun.Method.BINDING, stun.Class.REQUEST)
    message.attributes["USERNAME"] = f"{agent.ufrag}:{agent.remote}"
    message.attributes["PRIORITY"] = 1
    message.attributes["ICE-CONTROLLING"] = 1
    message.add_message_integrity(agent.password.encode())
    return bytes(message)


def test_a_flood_from_a_forged_address_disconnects_nobody() -> None:
    ice = IceLite()
    agent, other = ice.create_agent("ann", "remote"), ice.create_agent("bob", "remote")
    assert ice.receive(check(agent), HERE, 0.0) is not None
    for _ in range(int(CHECK_BURST)):
        assert ice.receive(b"\x00\x01" + bytes(30), GARBAGE, 0.0) is None
    # New clients at that address must wait.
    assert ice.receive(check(other), THERE, 0.0) is None
    assert ice.receive(check(agent), HERE, 0.0) is not None
    assert ice.receive(check(other), THERE, 1.0) is not None


def test_many_clients_can_share_one_address() -> None:
    ice = IceLite()
    agents = [ice.create_agent(n, "remote") for n in range(400)]
    now = 0.0
    for n, agent in enumerate(agents):
        now += 1 / CHECKS_PER_S
        assert ice.receive(check(agent), ("192.0.2.1", 5000 + n), now) is not None
    for _ in range(8):
        now += 2.5
        for n, agent in enumerate(agents):
            assert ice.receive(check(agent), ("192.0.2.1", 5000 + n), now) is not None


def test_checks_are_limited_per_address() -> None:
    ice = IceLite()
    agent = ice.create_agent("ann", "remote")
    answered = sum(ice.receive(check(agent), HERE, 0.0) is not None for _ in range(1000))
    assert answered == CHECK_BURST + 1
