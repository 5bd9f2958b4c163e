"""A message that damage has removed is not a deleted one, but deletions still reach it."""

import pytest

from hearth.actions.messages.lost import forget_finished_sweeps
from hearth.actions.webhooks import crossposts
from hearth.core.messages.record import add_checksum
from hearth.core.messages.sweeps import MISSED_SWEEP_MARKER
from hearth.store.messages.salvage.deletions import Deletions
from hearth.store.messages.tables import message_key
from hearth.store.repair.messages import read_missed_sweeps
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT
from tests.support.actions.retention import DAY_S, post, run_for, set_rule, texts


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


class Gap:
    """Removes a channel's messages so far, and tells which of them a repair would bring back."""

    def __init__(self, app, patch):
        self.app = app
        log = app.leader.log
        ids = [*log.data.ids[TEXT]]
        self.records = {id: log._get(TEXT, id) for id in ids}
        log.data.ids.pop(TEXT)
        patch.setattr(log, "gaps", lambda id: [(ids[0], ids[-1])] if id == TEXT else [])

    async def fill(self, pinned=()):
        sweeps = await self.app.leader.metadata._database.read(read_missed_sweeps)
        deletions = Deletions(sweeps=sweeps)
        keys = {id: message_key.pack(TEXT, id) for id in self.records}
        return [
            id
            for id, key in keys.items()
            if not deletions.covers(
                key, add_checksum(key, self.records[id]), is_pinned=id in pinned
            )
        ]


async def say(app, user_id):
    app.clock.seconds += 100
    return int((await app.call("create_message", user_id, {"content": "a"}, channel_id=TEXT))["id"])


async def ban(app):
    body = {"delete_message_seconds": 250}
    await app.call("ban_user_from_guild", ANN, body, guild_id=GUILD, user_id=BOB)
    await app.leader.tasks.wait("ban-sweep")


async def clean_up(app):
    await app.call(
        "delete_recent_messages", ANN, {"user_id": str(BOB), "seconds": 250}, guild_id=GUILD
    )


@pytest.mark.parametrize("delete", [ban, clean_up])
async def test_a_sweep_reaches_into_a_gap_until_it_is_undone(app, monkeypatch, delete):
    early, other, recent = [await say(app, user_id) for user_id in (BOB, CAT, BOB)]
    gap = Gap(app, monkeypatch)
    await say(app, BOB)
    await delete(app)
    await forget_finished_sweeps(app.leader)
    assert await gap.fill() == [early, other]
    await app.call("undo_moderator_actions", ANN, {"user_id": str(ANN)}, guild_id=GUILD)
    assert await app.leader.metadata.markers(MISSED_SWEEP_MARKER) == {}
    assert await gap.fill() == [early, other, recent]


async def test_a_sweep_is_forgotten_with_its_gap(app):
    await say(app, BOB)
    with pytest.MonkeyPatch.context() as patch:
        Gap(app, patch)
        await ban(app)
    assert await app.leader.metadata.markers(MISSED_SWEEP_MARKER)
    await forget_finished_sweeps(app.leader)
    assert await app.leader.metadata.markers(MISSED_SWEEP_MARKER) == {}


@pytest.mark.parametrize("keep_pins", [True, False])
async def test_what_has_expired_in_a_gap_stays_deleted(app, monkeypatch, keep_pins):
    _, pinned, edited = [await post(app, "old") for _ in range(3)]
    app.clock.seconds += 10 * DAY_S
    await app.call("update_message", ANN, {"content": "new"}, channel_id=TEXT, message_id=edited)
    young = await post(app, "young")
    gap = Gap(app, monkeypatch)
    await set_rule(app, GUILD, message_days=7, keep_pins=keep_pins)
    await run_for(app, 2)
    await set_rule(app, GUILD, message_days=12, keep_pins=keep_pins)
    await run_for(app, 0)
    assert await gap.fill(pinned=[pinned]) == [pinned] * keep_pins + [edited, young]


async def test_a_lost_message_that_is_on_hold_does_not_expire(app, monkeypatch):
    id = await post(app, "old")
    await app.call("create_pin", ANN, channel_id=TEXT, message_id=id)
    await set_rule(app, GUILD, message_days=7, keep_pins=True)
    await run_for(app, 10)
    await app.call("delete_pin", ANN, channel_id=TEXT, message_id=id)
    gap = Gap(app, monkeypatch)
    await run_for(app, 0)
    assert await gap.fill() == [id]
    await run_for(app, 2)
    assert await gap.fill() == []
