"""A retried step posts its system message only once."""

from types import SimpleNamespace
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.messages.render import decode_messages
from hearth.actions.messages.system_messages import find_posted
from tests.support.actions.app import ANN, GUILD, TEXT, AppHarness


@pytest.mark.parametrize("app", [1], indirect=True)
@pytest.mark.low_thresholds
async def test_a_message_without_a_nonce_is_found_behind_others(app: AppHarness) -> None:
    for content in "one", "two", "three":
        await app.call("create_message", ANN, {"content": content}, channel_id=TEXT)
    last, _, first = decode_messages(await app.leader.log.page(TEXT, 3))
    aggregate = await app.leader.load_aggregate(GUILD)
    scope: Any = SimpleNamespace(runtime=app.leader, aggregate=aggregate)
    draft = replace(last, id=first.id - 1)
    assert await find_posted(scope, draft, b"unused") == last.id
    assert await find_posted(scope, replace(draft, content="four"), b"unused") is None
