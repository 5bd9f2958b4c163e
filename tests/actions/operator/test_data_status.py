"""What data may do, for each result of the detectors of copies and snapshots."""

from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from msgspec.structs import replace

from hearth.core.errors import ApiError
from hearth.core.operator.stamps import DOUBT_CURSOR, FOREIGN_STAMP, Doubt, Stamp
from hearth.core.ports.errors import OutdatedDataError, StorageUnavailableError
from hearth.runtime.stamps import StampLedger, StoreGuard
from hearth.runtime.state.stamps import StampState
from tests.support.fakes.keyspace import FakeKeyspace

EVERYTHING = {"serve", "change", "purge", "spend"}

# "change" edits an older message, and "spend" uses a token of a service without a stamp.
TABLE = [
    # keyspace, bucket, doubt, what is allowed, whether the stores reveal a copy
    (None, None, False, EVERYTHING, False),
    (None, None, True, {"serve", "change", "purge"}, False),
    (None, "foreign", False, {"serve", "change", "purge"}, True),
    ("current", "current", False, EVERYTHING, False),
    ("current", "current", True, {"serve"}, False),
    ("current", "disputed", False, {"serve", "change", "purge"}, True),
    ("current", "forked", False, {"serve", "change", "purge"}, True),
    ("disputed", None, False, {"serve"}, True),
    ("disputed", None, True, {"serve"}, True),
    ("forked", None, False, set(), True),
    ("foreign", None, False, set(), True),
    ("foreign", "current", True, set(), True),
]


async def create_guard(metadata, kind, standing):
    if standing is None:
        return None
    store = FakeKeyspace(None)
    guard = StoreGuard(store, StampLedger(metadata, kind))
    await guard.renew()
    store.stamp = {
        "current": store.stamp,
        "disputed": replace(store.stamp, is_disputed=True),
        "forked": Stamp(store.stamp.term, 1),
        "foreign": FOREIGN_STAMP,
    }[standing]
    await guard.verify()
    return guard


def passes(check, error, *arguments):
    try:
        check(*arguments)
    except error:
        return False
    return True


async def list_allowed(state):
    try:
        may_purge = await state.may_destroy_messages()
    except StorageUnavailableError:
        may_purge = False
    verdicts = {
        "serve": passes(state.require_servable, OutdatedDataError),
        "change": passes(state.require_changeable, ApiError, [1]),
        "purge": may_purge,
        "spend": (await state.read_status()).may_destroy,
    }
    return {name for name, is_allowed in verdicts.items() if is_allowed}


@pytest.mark.parametrize(("keyspace", "bucket", "doubt", "allowed", "is_copy"), TABLE)
async def test_the_detectors_decide_what_data_may_do(
    app, keyspace, bucket, doubt, allowed, is_copy
):
    metadata = app.coordinator.metadata
    state = StampState(metadata, 0.0)
    state.keyspace = await create_guard(metadata, "keyspace", keyspace)
    state.bucket = await create_guard(metadata, "bucket", bucket)
    state.location = SimpleNamespace(moved_at=1.0, is_copy=lambda: False)
    await metadata.set_cursors({DOUBT_CURSOR: Doubt.MOVED.value if doubt else 0})
    await state.update_message_status()
    assert (await list_allowed(state), await state.may_be_copy()) == (allowed, is_copy)

    # In an outage, the last result counts, except that a purge needs the keyspace's answer.
    for guard in state.guards():
        guard.store.read_stamp = AsyncMock(side_effect=StorageUnavailableError("down", "down", 1))
    if keyspace is not None:
        allowed = allowed - {"purge"}
    assert (await list_allowed(state), await state.may_be_copy()) == (allowed, is_copy)
