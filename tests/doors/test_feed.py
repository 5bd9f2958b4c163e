"""A worker of a cluster gets only the events that it needs, and each of them once."""

import asyncio
import random
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.core.commits import Commit
from hearth.net.cluster import feed
from tests.doors.followers import Followers, following, id_of, told
from tests.doors.inside import ANN, BOB, DEN, TEXT, Inside
from tests.doors.test_followers import INVALID_SESSION, messages
from tests.harness import until
from tests.sizes import size


@pytest.fixture
async def group(inside: Inside, tmp_path: Path) -> AsyncIterator[Followers]:
    async with following(inside, tmp_path) as made:
        yield made


@pytest.mark.parametrize("is_earlier", [False, True])
async def test_a_worker_without_a_copy_gets_only_changes_and_mentions(
    group: Followers, is_earlier: bool
) -> None:
    worker, heard = await group.follower(), list[Commit]()
    if is_earlier:
        worker.line.joining = lambda: None
        await worker.cut()
        await worker.confirmed()
    worker.world.bus.subscribe(heard.append)
    await group.say("plain")
    await group.inside.call("trigger_typing_indicator", ANN, channel_id=TEXT)
    await group.say(f"<@{BOB}>")
    await group.inside.call("update_guild", ANN, {"name": "Other"}, guild_id=DEN)
    await worker.mend()
    needless = ["MESSAGE_CREATE", "TYPING_START"] if is_earlier else []
    names = [each.tell[0].name for each in heard if each.home == DEN]
    assert names == [*needless, "MESSAGE_CREATE", "GUILD_UPDATE"]


async def test_a_new_owner_repeats_no_message_from_before_a_copy(group: Followers) -> None:
    worker, heard = await group.follower(), list[Commit]()
    last = await group.say("old")
    assert (await worker.world.home(DEN)).last_id(TEXT) == last
    worker.world.receivers.append(lambda home, before, commit: heard.append(commit))
    await worker.cut()
    await group.say("missed")
    await group.next_owner()
    await worker.confirmed()
    assert [event.message.content for each in heard for event in each.tell] == ["missed"]


@pytest.mark.parametrize("is_dropped", [False, True])
async def test_a_new_owner_follows_a_copy_once_it_loads_the_home(
    group: Followers, is_dropped: bool
) -> None:
    worker, heard = await group.follower(), list[Commit]()
    await worker.world.home(DEN)
    worker.line.calm = asyncio.Event().wait  # Its work in the background never begins.
    await group.next_owner()
    await worker.mend()
    await worker.line.caught_up()
    if is_dropped:
        del worker.world.homes[DEN]
        worker.line.unfollow([DEN])
    await worker.line.flush()
    assert not group.feed.follows
    worker.world.bus.subscribe(heard.append)
    await group.say("one")
    await worker.mend()
    assert [each.home for each in heard if each.tell] == ([] if is_dropped else [DEN])


async def test_a_worker_without_events_keeps_up_with_the_journal(group: Followers) -> None:
    worker = await group.follower()
    await group.say("one")
    worker.line.tasks.start(worker.line.watch(lambda: 0), name="watch")
    await until(lambda: worker.line._position.row == group.world.log.last_row() > 0)


@pytest.mark.parametrize("seed", range(size(3, 100)))
async def test_random_failures_lose_and_double_nothing(
    group: Followers, monkeypatch: pytest.MonkeyPatch, seed: int
) -> None:
    """Ann is in two guilds, and Bob in one of them. Each has a worker."""
    monkeypatch.setattr(feed, "FEW", 0)
    await group.inside.guild(3000, ANN)
    do, dice = group.inside.call, random.Random(seed)
    own = id_of(await do("create_guild_channel", ANN, {"name": "own"}, guild_id=3000))
    chat = id_of(await do("create_dm", ANN, {"recipient_id": str(BOB)}))
    workers = [await group.follower(number) for number in (1, 2)]
    ann, bob = await workers[0].connect(ANN), await workers[1].connect(BOB)
    await group.say("first", chat)
    for each in ann, bob:
        await told(each, "MESSAGE_CREATE")
    sent = []
    for number in range(40):
        sent.append((str(number), dice.choice([TEXT, own, own, chat])))
        await group.say(*sent[-1])
        worker, luck = dice.choice(workers), dice.random()
        if luck < 0.15:
            await group.next_owner()
        elif luck < 0.3:
            await worker.cut()
        elif luck < 0.5:
            await worker.mend()
    for worker in workers:
        await worker.confirmed()
    assert messages(ann) == [("CREATE", text) for text, _ in sent]
    assert messages(bob) == [("CREATE", text) for text, to in sent if to != own]
    assert INVALID_SESSION not in ann.ops() + bob.ops()
