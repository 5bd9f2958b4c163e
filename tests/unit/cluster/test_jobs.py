"""A node declines the jobs of a later version that it would do differently."""

import msgspec
import pytest

from hearth.core.messages.search.index import Phrase, SearchCriteria
from hearth.core.notifications.push.ports import Device, Notification
from hearth.net.cluster.jobs import Find, Job, Push, job_of

FIND = Find(
    SearchCriteria(home=1, channels=[2], any_of=[], none_of=[], phrases=[Phrase(("a",))]),
    2,
    3,
    (4, 5),
)
PUSH = Push(
    Device(id=1, user_id=2, way="web_push", address="a"),
    Notification(tag="t", title="t", body="b", path="/", kind="test", at_ms=1),
    b"rules",
    1.0,
)


@pytest.mark.parametrize(
    ("job", "path"),
    [
        (FIND, ()),
        (FIND, ("wanted",)),
        (FIND, ("wanted", "phrases", 0)),
        (PUSH, ("device",)),
        (PUSH, ("notice",)),
    ],
)
def test_a_job_with_an_unknown_field_is_declined(job: Job, path: tuple[str | int, ...]) -> None:
    packed = msgspec.msgpack.encode(job)
    assert job_of(packed) == job
    later = part = msgspec.msgpack.decode(packed)
    for step in path:
        part = part[step]
    part["new"] = True
    assert job_of(msgspec.msgpack.encode(later)) is None


def test_an_unknown_kind_of_job_is_declined() -> None:
    assert job_of(msgspec.msgpack.encode({"type": "backup"})) is None
