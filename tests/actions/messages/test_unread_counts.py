"""Counting of mentions and unread messages from the journal."""

import asyncio
from collections.abc import AsyncIterator

import pytest

from hearth.actions.messages import unread_counts
from hearth.actions.messages.consumers import attachments, journal, unread
from hearth.actions.notifications.notifier import Notifier
from hearth.actions.webhooks import crossposts
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message
from hearth.core.messages.record import decode_record, encode_record
from hearth.runtime.maintenance import check_stores, purge_orphans, trim_journal
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness
from tests.support.actions.undo import expire


@pytest.fixture
async def app() -> AsyncIterator[AppHarness]:
    env = await AppHarness.build(1)
    # Members who join after a message was written are not notified of its mentions.
    env.clock.seconds += 10
    yield env
    await env.close()


async def badge(app: AppHarness, user: int, *targets: int) -> int:
    await unread.step(app.leader)
    counts = await app.leader.metadata.mention_counts(user, [user, *targets])
    return counts.get(TEXT, 0)


async def say(app: AppHarness, who: int, content: str) -> int:
    sent = await app.call("create_message", who, {"content": content}, channel_id=TEXT)
    return int(sent["id"])


async def test_a_mention_counts_until_it_is_read(app: AppHarness):
    first = await say(app, ANN, f"hi <@{BOB}>")
    await say(app, ANN, f"and <@{BOB}> again")
    assert await badge(app, BOB) == 2
    assert await badge(app, CAT) == 0
    await app.call("ack_message", BOB, channel_id=TEXT, message_id=first)
    assert app.take_events()[-1] == "MESSAGE_ACK"
    await app.leader.read_states.flush()
    assert await badge(app, BOB) == 1


async def test_a_late_acknowledgement_makes_nothing_unread(app: AppHarness):
    first, second = [await say(app, ANN, f"<@{BOB}>") for _ in range(2)]
    for message, more, count in ((second, {}, 0), (first, {}, 0), (first, {"manual": True}, 1)):
        await app.call("ack_message", BOB, more, channel_id=TEXT, message_id=message)
        await app.leader.read_states.flush()
        assert await badge(app, BOB) == count


async def test_unread_messages_are_counted(app: AppHarness, monkeypatch: pytest.MonkeyPatch):
    sent = [await say(app, ANN, text) for text in "abcde"]
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=sent[3])
    at = {"channel_id": TEXT, "query": {"after": str(sent[0])}}
    assert await app.call("count_messages", BOB, **at) == {"count": 3, "capped": False}
    monkeypatch.setattr(unread_counts, "MAX_COUNT", 2)
    assert await app.call("count_messages", BOB, **at) == {"count": 2, "capped": True}


async def test_mentions_of_roles_and_everyone_count_for_their_members(app: AppHarness):
    await say(app, ANN, f"<@&{MODS}>")
    await say(app, ANN, "@everyone")
    assert await badge(app, CAT, MODS, GUILD) == 2
    assert await badge(app, BOB, GUILD) == 1


async def test_everyone_without_the_permission_mentions_nobody(app: AppHarness):
    await say(app, BOB, "@everyone")
    assert await badge(app, CAT, MODS, GUILD) == 0


async def test_deleting_a_message_removes_its_mentions(app: AppHarness):
    message = await say(app, ANN, f"<@{BOB}>")
    assert await badge(app, BOB) == 1
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=message)
    assert await badge(app, BOB) == 0


async def test_sending_a_message_marks_the_channel_as_read(app: AppHarness):
    await say(app, ANN, f"<@{BOB}>")
    await say(app, BOB, "yes?")
    assert await badge(app, BOB) == 0


async def test_a_delayed_message_leaves_unseen_ones_unread(app: AppHarness):
    async def reply(last_read_id: str, *, keeps_unread: bool = False) -> str:
        body = {"content": "on my way", "last_read_id": last_read_id}
        own = await app.call("create_message", BOB, body, channel_id=TEXT)
        public = await app.call("get_message", ANN, channel_id=TEXT, message_id=int(own["id"]))
        assert own["flags"] == public["flags"] == 0
        # During a reload, a worker of the previous version shows the stored flags as they are.
        assert decode_record(app.leader.log.get(TEXT, int(own["id"])) or b"").flags == 0
        assert "keeps_unread" not in public
        assert own.get("keeps_unread", False) == keeps_unread
        return own["id"]

    seen = await reply("0")
    await say(app, ANN, f"<@{BOB}>")
    delayed = await reply(seen, keeps_unread=True)
    assert await badge(app, BOB) == 1
    await reply(delayed)
    assert await badge(app, BOB) == 0


async def test_a_forward_leaves_unseen_messages_unread(app: AppHarness):
    await say(app, ANN, f"<@{BOB}>")
    reference = {"type": 1, "message_id": str(app.leader.log.last_id(TEXT))}
    body = {"message_reference": reference, "last_read_id": "0"}
    own = await app.call("create_message", BOB, body, channel_id=TEXT)
    assert await badge(app, BOB) == 1
    assert own["keeps_unread"]
    await app.call("create_message", BOB, body | {"last_read_id": own["id"]}, channel_id=TEXT)
    assert await badge(app, BOB) == 0


@pytest.mark.parametrize("name", ["create_pin", "create_thread"])
async def test_an_own_notice_is_read_only_if_everything_before_it_was(app: AppHarness, name: str):
    async def act(message_id: int) -> int:
        if name == "create_pin":
            await app.call(name, ANN, channel_id=TEXT, message_id=message_id)
        else:
            await app.call(name, ANN, {"name": "plans", "type": 11}, channel_id=TEXT)
        await unread.step(app.leader)
        (state,) = await app.leader.metadata.find_read_states({(ANN, TEXT)})
        return state.last_message_id

    own = await say(app, ANN, "hello")
    await unread.step(app.leader)
    notice = await act(own)
    assert own < notice == app.leader.log.last_id(TEXT)
    assert await act(await say(app, BOB, f"<@{ANN}>")) == notice
    assert await badge(app, ANN) == 1


async def test_a_crash_between_two_rounds_counts_no_mention_twice(app: AppHarness):
    await say(app, ANN, f"<@{BOB}>")
    rows = await app.leader.log.journal(0, 10)
    save, delete = await unread.derive(app.leader, rows)
    # The round was saved, but its position was not: the same rows are processed again.
    await app.leader.metadata.consume(unread.NAME, rows[-1].n, save, delete)
    await app.leader.metadata.consume(unread.NAME, rows[-1].n, save, delete)
    assert await badge(app, BOB) == 1
    assert await app.leader.metadata.cursor(unread.NAME) == rows[-1].n
    assert await check_stores(app.leader) == []


async def test_processed_journal_rows_are_deleted_later(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
):
    for text in "abcd":
        await say(app, ANN, text)
    assert await trim_journal(app.leader) == 0
    await unread.step(app.leader)
    await attachments.step(app.leader)
    await crossposts.step(app.leader)
    notifier = Notifier(app.leader)
    while await notifier.process_journal():
        pass
    await notifier.save()
    assert await trim_journal(app.leader) == 0
    monkeypatch.setattr("hearth.runtime.maintenance.RETAINED_JOURNAL_ROWS", 1)
    assert await trim_journal(app.leader) == 2
    assert await badge(app, BOB) == 0
    assert await check_stores(app.leader) == []


async def test_mentions_are_counted_in_the_background(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(journal, "BATCH_DELAY_S", 0.0)
    app.leader.tasks.start(unread.run(app.leader), name="unread")
    await say(app, ANN, f"<@{BOB}>")
    async with asyncio.timeout(20):
        while not await app.leader.metadata.mention_counts(BOB, [BOB]):
            pass


async def test_purging_a_channel_deletes_its_mentions(app: AppHarness):
    await say(app, ANN, f"<@{BOB}>")
    await unread.step(app.leader)
    await app.call("delete_channel", ANN, channel_id=TEXT)
    await expire(app)
    await purge_orphans(app.leader)
    assert await app.log.channels() == []
    assert await check_stores(app.leader) == []
    assert await badge(app, BOB) == 0


@pytest.mark.low_thresholds
async def test_a_long_journal_is_processed_without_pauses(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(journal, "MAX_BATCH_ROWS", 2)
    monkeypatch.setattr(journal, "ENTRIES_PER_YIELD", 2)
    monkeypatch.setattr(journal, "BATCH_DELAY_S", 3600.0)
    for _ in range(5):
        await say(app, ANN, f"<@{BOB}>")
    app.leader.tasks.start(unread.run(app.leader), name="unread")
    # One call processes everything: full rounds follow each other without a pause.
    async with asyncio.timeout(20):
        while await app.leader.metadata.mention_counts(BOB, [BOB]) != {TEXT: 5}:
            pass


async def test_a_step_scans_a_limited_number_of_entries(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(journal, "CHUNK_ENTRIES", 1)
    monkeypatch.setattr(journal, "MAX_SCANNED_ENTRIES", 4)
    for _ in range(5):
        await say(app, ANN, "hello")
    read = app.leader.log.journal
    rows = await read(0, 100)
    # Unlike the logs on disk, the one in memory doesn't stop at the end of a chunk.
    monkeypatch.setattr(app.leader.log, "journal", lambda after, *_, **__: read(after, 2))
    assert await journal.read_journal_batch(app.leader, 0) == (rows[:4], True)
    assert await journal.read_journal_batch(app.leader, 4) == (rows[4:], False)


async def test_a_step_processes_a_limited_number_of_entries(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(journal, "MAX_BATCH_ENTRIES", 2)
    for _ in range(5):
        await say(app, ANN, f"<@{BOB}>")
    rows = await app.leader.log.journal(0, 100)
    assert [len(row.entries) for row in rows] == [1] * 5
    assert await journal.read_journal_batch(app.leader, 0) == (rows[:2], True)
    assert await journal.read_journal_batch(app.leader, 2) == (rows[2:4], True)
    assert await journal.read_journal_batch(app.leader, 4) == (rows[4:], False)
    # A single row with more entries is processed whole.
    monkeypatch.setattr(journal, "MAX_BATCH_ENTRIES", 0)
    assert await journal.read_journal_batch(app.leader, 0) == (rows[:1], True)


async def test_imported_messages_do_not_fill_a_step(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(journal, "MAX_BATCH_ENTRIES", 2)
    monkeypatch.setattr(journal, "CHUNK_ENTRIES", 1)
    runtime = app.leader
    aggregate = await runtime.load_aggregate(GUILD)
    first = await say(app, ANN, "first")
    for id in range(1, 6):
        old = Message(id=id, channel_id=TEXT, author_id=ANN, type=0, content="old")
        await runtime.append(aggregate, LogEntry(EntryKind.IMPORT, TEXT, id, encode_record(old)))
    last = await say(app, ANN, "last")

    async def step(*imported) -> tuple[list[int], int, bool]:
        rows, more = await journal.read_journal_batch(runtime, 0, *imported)
        return [id for row in rows for _, _, id in row.entries], rows[-1].n, more

    assert await step() == ([first, last], 7, False)
    assert await step(lambda channel_id: channel_id == TEXT) == ([first, 1], 2, True)


async def test_reactions_and_pins_do_not_count_as_unread(app: AppHarness):
    at = {"channel_id": TEXT, "message_id": await say(app, ANN, f"<@{BOB}>")}
    await app.call("add_my_message_reaction", BOB, **at, emoji_name="👍")
    await app.call("create_pin", ANN, **at)
    await app.call("delete_pin", ANN, **at)
    await app.call("delete_all_message_reactions", ANN, **at)
    while await unread.step(app.leader):
        pass
    assert await badge(app, BOB) == 1
    assert await check_stores(app.leader) == []
