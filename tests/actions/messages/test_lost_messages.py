"""A message that damage has removed is not a deleted one, but deletions still reach it."""

import pytest

from hearth.actions.webhooks import crossposts
from tests.support.actions.app import ANN, GUILD, TEXT
from tests.support.actions.retention import post, run_for, set_rule, texts


def lose(app, patch, id):
    """Hide a message until the patch is undone, which stands for the repair."""
    log = app.leader.log
    get = log._get
    patch.setattr(log, "_get", lambda *key: None if key == (TEXT, id) else get(*key))
    patch.setattr(log, "is_lost", lambda *key: key == (TEXT, id))


async def forward(app, id):
    source = {"type": 1, "channel_id": str(TEXT), "message_id": str(id)}
    sent = await app.call("create_message", ANN, {"message_reference": source}, channel_id=TEXT)
    await app.run_job(crossposts.step)
    return int(sent["id"])


async def test_a_lost_forward_goes_with_its_source(app):
    source = await post(app, "secret")
    copy = await forward(app, source)
    with pytest.MonkeyPatch.context() as patch:
        lose(app, patch, copy)
        await app.call("delete_message", ANN, channel_id=TEXT, message_id=source)
        await app.run_job(crossposts.step)
    assert await app.leader.log.fetch([(TEXT, copy)]) == []


async def test_a_bulk_deletion_covers_lost_messages(app):
    ids = [await post(app, text) for text in ("one", "two")]
    with pytest.MonkeyPatch.context() as patch:
        lose(app, patch, ids[0])
        await app.call("bulk_delete_messages", ANN, {"messages": [*map(str, ids)]}, channel_id=TEXT)
    assert await texts(app) == []


async def test_retention_waits_for_the_repair(app):
    await post(app, "its pin may be lost")
    await set_rule(app, GUILD, message_days=7)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(app.leader.log, "needs_repair", lambda: True)
        await run_for(app, 30)
        assert await texts(app)
    await run_for(app, 1)
    assert await texts(app) == []
