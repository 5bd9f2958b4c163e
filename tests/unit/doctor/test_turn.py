"""The findings of `hearth doctor` about TURN relays, and the parsing of their URLs."""

import pytest

from hearth.commands.doctor.turn import RelayCheck, check_relays
from hearth.core.voice.ports import MediaRoute
from hearth.sfu.transport.turn_probe import TurnAddress, TurnProbeResult, parse_turn_url

NEAR = "turn:192.0.2.7:3478"
ROUTES = [MediaRoute("udp", "203.0.113.7", 8080), MediaRoute("tcp", "203.0.113.8", 8080)]


@pytest.mark.parametrize(
    ("url", "found"),
    [
        ("turn:relay.example.org", TurnAddress("relay.example.org", 3478, "udp", False)),
        ("turn:192.0.2.7:99?transport=tcp", TurnAddress("192.0.2.7", 99, "tcp", False)),
        ("turns:relay.example.org", TurnAddress("relay.example.org", 5349, "tcp", True)),
        ("turns:[2001:db8::7]:443?transport=tcp", TurnAddress("2001:db8::7", 443, "tcp", True)),
        ("turn:[2001:db8::7]", TurnAddress("2001:db8::7", 3478, "udp", False)),
    ],
)
def test_relay_urls_are_parsed(url: str, found: TurnAddress) -> None:
    assert parse_turn_url(url) == found


@pytest.mark.parametrize(
    ("trial", "late", "state", "text"),
    [
        (TurnProbeResult("ok", ms=7.4), False, "ok", "and back (7 ms)"),
        (TurnProbeResult("unreachable", "no answer came"), False, "warning", "no answer came"),
        (
            TurnProbeResult("unreachable", "name or service not known"),
            False,
            "trouble",
            "not known",
        ),
        (TurnProbeResult("untrusted", "certificate has expired"), False, "trouble", "has expired"),
        (TurnProbeResult("refused", "401"), False, "trouble", "its secret is different"),
        (TurnProbeResult("refused", "401"), True, "trouble", "clock is ahead"),
        (TurnProbeResult("odd", "486 Allocation Quota Reached"), False, "trouble", "Quota Reached"),
        (
            TurnProbeResult("shut", "403 Forbidden IP"),
            False,
            "trouble",
            "media at 203.0.113.7: 403",
        ),
        (TurnProbeResult("lost"), False, "trouble", "no packet comes back"),
    ],
)
def test_each_result_of_a_relay_test_is_reported(
    trial: TurnProbeResult, late: bool, state: str, text: str
) -> None:
    (found,) = check_relays([RelayCheck(NEAR, trial, late)], ROUTES, set())
    assert (found.subject, found.state) == ("relay", state)
    assert text in found.text
    assert bool(found.todo) == (state != "ok")


def test_a_relay_on_this_machine_must_answer() -> None:
    trial = TurnProbeResult("unreachable", "no answer came")
    assert check_relays([RelayCheck(NEAR, trial)], ROUTES, {"192.0.2.7"})[0].state == "trouble"


def test_tls_over_udp_is_reported_as_unsupported() -> None:
    (found,) = check_relays(
        [RelayCheck("turns:a?transport=udp", TurnProbeResult("ok"))], ROUTES, set()
    )
    assert found.state == "trouble"


@pytest.mark.parametrize(
    ("hosts", "state"), [(("10.255.255.253",), "trouble"), (("8.8.8.8",), "warning")]
)
def test_access_to_private_addresses_is_reported(hosts: tuple[str, ...], state: str) -> None:
    first, more = check_relays(
        [RelayCheck(NEAR, TurnProbeResult("ok", elsewhere=hosts))], ROUTES, set()
    )
    assert (first.state, more.state) == ("ok", state)
    assert hosts[0] in more.text
