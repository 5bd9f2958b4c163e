"""History pages say where damage may have cost a channel messages."""

import pytest

from hearth.actions.messages.history import MAX_GAPS
from hearth.core.messages.models import MessagesQuery
from hearth.core.operations import Principal
from hearth.core.permissions import P
from hearth.runtime.rpc import decode_result, encode_call, handle_call
from tests.support.actions.app import ANN, BOB, TEXT, AppHarness
from tests.support.actions.messages import say


async def read_gaps(app: AppHarness, user_id: int) -> str:
    """Ask the leader as a worker does."""
    caller = Principal(kind="user", user_id=user_id)
    call = encode_call("list_messages", caller, {"channel_id": TEXT}, None, MessagesQuery(), None)
    return decode_result("list_messages", await handle_call(app.leader, call)).gaps


async def test_only_readers_of_the_history_see_its_gaps(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert await read_gaps(app, BOB) == ""
    monkeypatch.setattr(app.leader.log, "gaps", {TEXT: [(9, 9), (1, 5)]}.get)
    assert await read_gaps(app, BOB) == "1-5,9-9", "even if no message is left"
    denied = {"type": 1, "deny": str(int(P.READ_MESSAGE_HISTORY))}
    await app.call(
        "set_channel_permission_overwrite", ANN, denied, channel_id=TEXT, overwrite_id=BOB
    )
    assert await read_gaps(app, BOB) == ""


async def test_a_page_names_only_the_nearest_gaps(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    id = await say(app, ANN, "left")
    gaps = [(n, n) for n in (*range(100), id + 1)]
    monkeypatch.setattr(app.leader.log, "gaps", lambda _: gaps)
    named = (await read_gaps(app, BOB)).split(",")
    assert (len(named), named[-1]) == (MAX_GAPS, f"{id + 1}-{id + 1}")
    (message,) = await app.call("list_messages", BOB, channel_id=TEXT)
    assert message["content"] == "left"
