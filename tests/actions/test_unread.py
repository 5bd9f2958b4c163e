"""Counting of mentions and unread messages from the journal."""

import asyncio
from collections.abc import AsyncIterator

import pytest

from hearth.actions.messages import counting
from hearth.actions.messages.consumers import attachments, follow, unread
from hearth.actions.notifications.notifier import Notifier
from hearth.actions.webhooks import crossposts
from hearth.core.models.messages import Message
from hearth.core.ports.message_log import Entry, Kind
from hearth.core.record import encode
from hearth.world.upkeep import check, purge_orphans, trim_journal
from tests.actions.house import ANN, BOB, CAT, GUILD, MODS, TEXT, House
from tests.actions.undoing import expire


@pytest.fixture
async def house() -> AsyncIterator[House]:
    made = await House.build(1)
    # Members who join after a message was written are not notified of its mentions.
    made.clock.seconds += 10
    yield made
    await made.close()


async def badge(house: House, user: int, *targets: int) -> int:
    await unread.step(house.owner)
    counts = await house.owner.directory.mention_counts(user, [user, *targets])
    return counts.get(TEXT, 0)


async def say(house: House, who: int, content: str) -> int:
    sent = await house.call("create_message", who, {"content": content}, channel_id=TEXT)
    return int(sent["id"])


async def test_a_mention_counts_until_it_is_read(house: House):
    first = await say(house, ANN, f"hi <@{BOB}>")
    await say(house, ANN, f"and <@{BOB}> again")
    assert await badge(house, BOB) == 2
    assert await badge(house, CAT) == 0
    await house.call("ack_message", BOB, channel_id=TEXT, message_id=first)
    assert house.told()[-1] == "MESSAGE_ACK"
    await house.owner.read_marks.flush()
    assert await badge(house, BOB) == 1


async def test_a_late_acknowledgement_makes_nothing_unread(house: House):
    first, second = [await say(house, ANN, f"<@{BOB}>") for _ in range(2)]
    for message, more, count in ((second, {}, 0), (first, {}, 0), (first, {"manual": True}, 1)):
        await house.call("ack_message", BOB, more, channel_id=TEXT, message_id=message)
        await house.owner.read_marks.flush()
        assert await badge(house, BOB) == count


async def test_unread_messages_are_counted(house: House, monkeypatch: pytest.MonkeyPatch):
    sent = [await say(house, ANN, text) for text in "abcde"]
    await house.call("delete_message", ANN, channel_id=TEXT, message_id=sent[3])
    at = {"channel_id": TEXT, "query": {"after": str(sent[0])}}
    assert await house.call("count_messages", BOB, **at) == {"count": 3, "capped": False}
    monkeypatch.setattr(counting, "COUNTED", 2)
    assert await house.call("count_messages", BOB, **at) == {"count": 2, "capped": True}


async def test_mentions_of_roles_and_everyone_count_for_their_members(house: House):
    await say(house, ANN, f"<@&{MODS}>")
    await say(house, ANN, "@everyone")
    assert await badge(house, CAT, MODS, GUILD) == 2
    assert await badge(house, BOB, GUILD) == 1


async def test_everyone_without_the_permission_mentions_nobody(house: House):
    await say(house, BOB, "@everyone")
    assert await badge(house, CAT, MODS, GUILD) == 0


async def test_deleting_a_message_removes_its_mentions(house: House):
    message = await say(house, ANN, f"<@{BOB}>")
    assert await badge(house, BOB) == 1
    await house.call("delete_message", ANN, channel_id=TEXT, message_id=message)
    assert await badge(house, BOB) == 0


async def test_sending_a_message_marks_the_channel_as_read(house: House):
    await say(house, ANN, f"<@{BOB}>")
    await say(house, BOB, "yes?")
    assert await badge(house, BOB) == 0


async def test_a_crash_between_two_rounds_counts_no_mention_twice(house: House):
    await say(house, ANN, f"<@{BOB}>")
    rows = await house.owner.log.journal(0, 10)
    save, delete = await unread.derive(house.owner, rows)
    # The round was saved, but its position was not: the same rows are processed again.
    await house.owner.directory.consume(unread.NAME, rows[-1].n, save, delete)
    await house.owner.directory.consume(unread.NAME, rows[-1].n, save, delete)
    assert await badge(house, BOB) == 1
    assert await house.owner.directory.cursor(unread.NAME) == rows[-1].n
    assert await check(house.owner) == []


async def test_processed_journal_rows_are_deleted_later(
    house: House, monkeypatch: pytest.MonkeyPatch
):
    for text in "abcd":
        await say(house, ANN, text)
    assert await trim_journal(house.owner) == 0
    await unread.step(house.owner)
    await attachments.step(house.owner)
    await crossposts.step(house.owner)
    notifier = Notifier(house.owner)
    while await notifier.take():
        pass
    await notifier.save()
    assert await trim_journal(house.owner) == 0
    monkeypatch.setattr("hearth.world.upkeep.KEEP_ROWS", 1)
    assert await trim_journal(house.owner) == 2
    assert await badge(house, BOB) == 0
    assert await check(house.owner) == []


async def test_mentions_are_counted_in_the_background(
    house: House, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(follow, "PAUSE_S", 0.0)
    house.owner.tasks.start(unread.run(house.owner), name="unread")
    await say(house, ANN, f"<@{BOB}>")
    async with asyncio.timeout(20):
        while not await house.owner.directory.mention_counts(BOB, [BOB]):
            pass


async def test_purging_a_channel_deletes_its_mentions(house: House):
    await say(house, ANN, f"<@{BOB}>")
    await unread.step(house.owner)
    await house.call("delete_channel", ANN, channel_id=TEXT)
    await expire(house)
    await purge_orphans(house.owner)
    assert await house.owner.log.channels() == []
    assert await check(house.owner) == []
    assert await badge(house, BOB) == 0


async def test_a_long_journal_is_processed_without_pauses(
    house: House, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(follow, "ROWS", 2)
    monkeypatch.setattr(follow, "STEP", 2)
    monkeypatch.setattr(follow, "PAUSE_S", 3600.0)
    for _ in range(5):
        await say(house, ANN, f"<@{BOB}>")
    house.owner.tasks.start(unread.run(house.owner), name="unread")
    # One call processes everything: full rounds follow each other without a pause.
    async with asyncio.timeout(20):
        while await house.owner.directory.mention_counts(BOB, [BOB]) != {TEXT: 5}:
            pass


async def test_a_step_processes_a_limited_number_of_entries(
    house: House, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(follow, "ENTRIES", 2)
    for _ in range(5):
        await say(house, ANN, f"<@{BOB}>")
    rows = await house.owner.log.journal(0, 100)
    assert [len(row.entries) for row in rows] == [1] * 5
    assert await follow.next_rows(house.owner, 0) == (rows[:2], True)
    assert await follow.next_rows(house.owner, 2) == (rows[2:4], True)
    assert await follow.next_rows(house.owner, 4) == (rows[4:], False)
    # A single row with more entries is processed whole.
    monkeypatch.setattr(follow, "ENTRIES", 0)
    assert await follow.next_rows(house.owner, 0) == (rows[:1], True)


async def test_imported_messages_do_not_fill_a_step(house: House, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(follow, "ENTRIES", 2)
    monkeypatch.setattr(follow, "GROUP", 1)
    world = house.owner
    home = await world.home(GUILD)
    first = await say(house, ANN, "first")
    for id in range(1, 6):
        old = Message(id=id, channel_id=TEXT, author_id=ANN, type=0, content="old")
        await world.post(home, Entry(Kind.IMPORT, TEXT, id, encode(old)))
    last = await say(house, ANN, "last")

    async def step(*imported) -> tuple[list[int], int, bool]:
        rows, more = await follow.next_rows(world, 0, *imported)
        return [id for row in rows for _, _, id in row.entries], rows[-1].n, more

    assert await step() == ([first, last], 7, False)
    assert await step(lambda channel_id: channel_id == TEXT) == ([first, 1], 2, True)


async def test_reactions_and_pins_do_not_count_as_unread(house: House):
    at = {"channel_id": TEXT, "message_id": await say(house, ANN, f"<@{BOB}>")}
    await house.call("add_my_message_reaction", BOB, **at, emoji_name="👍")
    await house.call("create_pin", ANN, **at)
    await house.call("delete_pin", ANN, **at)
    await house.call("delete_all_message_reactions", ANN, **at)
    while await unread.step(house.owner):
        pass
    assert await badge(house, BOB) == 1
    assert await check(house.owner) == []
