"""Invalid presences never close a gateway connection."""

from typing import Any, get_args

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from hearth.core.users.presence import (
    MAX_ACTIVITIES,
    MAX_ACTIVITIES_BYTES,
    ClientPresence,
    PresencePut,
    Status,
    merge_presences,
    parse_presence,
)
from hearth.net.gateway import protocol
from hearth.net.gateway.commands import read_body
from hearth.net.gateway.protocol import GatewayCommand, GatewayProtocol, Identify
from tests.support.samples.identify_payloads import LIBRARIES, PRESENCES

JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text(max_size=9),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(st.text(max_size=9), inner),
    max_leaves=12,
)
FIELDS = ("status", "since", "activities", "game", "afk")
PRESENCE = JSON | st.dictionaries(
    st.sampled_from(FIELDS), JSON | st.sampled_from(get_args(Status)) | st.lists(JSON)
)


@given(PRESENCE)
def test_random_presences_can_be_saved_and_shown(said: Any) -> None:
    talk = GatewayProtocol(0.0)
    payload = {"op": protocol.IDENTIFY, "d": {"token": "t", "presence": said}}
    identify = talk.receive(msgspec.json.encode(payload), 0.0)
    assert isinstance(identify, Identify)
    update = talk.receive(msgspec.json.encode({"op": protocol.PRESENCE_UPDATE, "d": said}), 0.0)
    assert isinstance(update, GatewayCommand)
    put = read_body(PresencePut, update)
    assert put == identify.presence
    if put is None:
        assert not isinstance(said, dict)
        return
    assert msgspec.msgpack.decode(msgspec.msgpack.encode(put), type=PresencePut) == put
    presence = merge_presences(1, [ClientPresence("s", "web", put)])
    assert (presence is None) == (put.status in ("invisible", "offline"))


@pytest.mark.parametrize("library", LIBRARIES)
def test_the_presence_of_each_library_is_understood(library: str) -> None:
    payload = {"op": protocol.IDENTIFY, "d": {"token": "t", **LIBRARIES[library]}}
    identify = GatewayProtocol(0.0).receive(msgspec.json.encode(payload), 0.0)
    assert isinstance(identify, Identify)
    assert identify.presence is not None
    assert (identify.presence.status, identify.presence.all_activities) == PRESENCES[library]


CHESS = {"name": "chess", "type": 0}


@pytest.mark.parametrize(
    ("said", "put"),
    [
        ({"status": ""}, PresencePut()),
        ({"status": "asleep"}, PresencePut()),
        ({"status": ["dnd"]}, PresencePut()),
        ({"since": 91, "afk": True}, PresencePut(since=91, afk=True)),
        ({"since": 1.5, "afk": None}, PresencePut()),
        ({"since": True}, PresencePut()),
        ({"since": 1 << 80}, PresencePut()),
        ({"activities": [None, {}, CHESS, {"name": ""}, 5]}, PresencePut(activities=[CHESS])),
        ({"activities": [], "game": CHESS}, PresencePut(activities=[CHESS])),
        ({"activities": [CHESS] * 11}, PresencePut(activities=[CHESS] * MAX_ACTIVITIES)),
        ({"activities": [{"name": "x" * MAX_ACTIVITIES_BYTES}]}, PresencePut()),
        ({"activities": [{"name": "x", "party": {"size": [1 << 80]}}]}, PresencePut()),
        (None, None),
        ([], None),
        ("online", None),
    ],
)  # fmt: skip
def test_an_invalid_field_gets_its_default(said: Any, put: PresencePut | None) -> None:
    assert parse_presence(said) == put


def test_deeply_nested_activities_are_dropped() -> None:
    nested: Any = 1
    for _ in range(900):
        nested = [nested]
    reported = {"status": "dnd", "activities": [{"name": "x", "assets": nested}, CHESS]}
    assert parse_presence(reported) == PresencePut(status="dnd", activities=[CHESS])


@pytest.mark.parametrize("name_length", [5, 300, 3000])
def test_many_sessions_together_stay_within_the_limits(name_length: int) -> None:
    activities = [{"name": str(number).ljust(name_length, "x")} for number in range(45)]
    sessions = [ClientPresence("s", "web", PresencePut(activities=[each])) for each in activities]
    presence = merge_presences(1, sessions)
    assert presence is not None
    merged = msgspec.json.decode(presence.activities)
    assert len(presence.activities) <= MAX_ACTIVITIES_BYTES
    assert merged == activities[: 1 if name_length == 3000 else MAX_ACTIVITIES]
