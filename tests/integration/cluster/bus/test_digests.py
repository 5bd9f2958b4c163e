"""A worker gets a large guild's messages only if one of its sessions needs them."""

import random

import pytest

from hearth.core.permissions import P
from hearth.net.cluster.bus import recovery
from hearth.net.cluster.bus.digests import subscription, writer
from hearth.net.cluster.bus.records import BROADCAST, DIGEST, aggregate_topic
from tests.support.harness import wait_until
from tests.support.integration.bus import with_and_without_valkey
from tests.support.integration.digests import record_events, send_digest, set_focus
from tests.support.integration.followers import INVALID_SESSION, id_of, next_event
from tests.support.integration.gateway import ANN, BOB, BOT, GUILD_ID, TEXT

TOPIC, MENTION = aggregate_topic(GUILD_ID), f"<@{BOB}>"


class Scene:
    """Ann acts on one worker. Bob is on another, with the guild in the background."""

    def __init__(self, cluster, worker, bob, other):
        self.cluster, self.worker, self.bob, self.other = cluster, worker, bob, other
        self.say, self.arrived = other.say, record_events(worker)

    async def do(self, name, body=None, who=ANN, **params):
        return await self.other.call(name, who, body, **{"channel_id": TEXT, **params})

    async def deny(self, bits):
        body = {"type": 1, "deny": str(int(bits))}
        await self.do("set_channel_permission_overwrite", body, overwrite_id=BOB)

    async def pause(self):
        await set_focus(self.bob)
        self.first = await self.say("first")
        await wait_until(lambda: TOPIC not in self.worker.broker.topics)
        await self.worker.client.subscriber.sync(())
        await self.events()
        self.arrived.clear()

    async def events(self):
        """Return what Bob gets with the next digest."""
        await send_digest(self.cluster)
        last = self.cluster.leader.network.bus.publisher.positions[TOPIC]
        await wait_until(lambda: self.worker.client.position(TOPIC) == last)
        self.worker.gateway.hub.focus.heads.flush(self.bob.session)
        await wait_until(lambda: not self.bob.session.unsent)
        return dict(self.bob.take())


def texts(client):
    client.take()
    return [d["content"] for _, t, d in client.told if t == "MESSAGE_CREATE"]


@pytest.fixture(autouse=True)
def no_periodic_checkpoints(monkeypatch):
    monkeypatch.setattr(recovery, "SAVE_INTERVAL_S", 3600)


@pytest.fixture
async def scene(cluster, worker, bob, monkeypatch):
    monkeypatch.setattr(writer, "LARGE_GUILD_THRESHOLD", 2)
    for name in "INTERVAL_S", "NOTIFY_DELAY_S":
        monkeypatch.setattr(writer, name, 3600)
    created = Scene(cluster, worker, bob, await cluster.add_worker())
    await created.pause()
    return created


@with_and_without_valkey
async def test_only_an_unread_mark_reaches_a_worker_without_a_viewer(scene):
    await scene.do("ack_message", who=BOB, message_id=scene.first)
    await next_event(scene.bob, "MESSAGE_ACK")
    await scene.do("trigger_typing_indicator")
    await scene.say(f"<@{BOT}>")
    last = await scene.say("two")
    await scene.do("add_my_message_reaction", message_id=last, emoji_name="🔥")
    await scene.do("update_message", {"content": "edited"}, message_id=last)
    assert await scene.events() == {"CHANNEL_HEADS_UPDATE": {str(TEXT): str(last)}}
    assert scene.arrived == []


async def test_each_reason_brings_the_event(scene):
    at = {"guild_id": GUILD_ID}
    role = id_of(await scene.other.call("create_guild_role", ANN, {"name": "a"}, **at))
    await scene.other.call("add_guild_member_role", ANN, user_id=BOB, role_id=role, **at)
    thread = id_of(await scene.do("create_thread", {"name": "a", "type": 11}))
    await scene.do("join_thread", who=BOB, channel_id=thread)
    await scene.events()
    for who, channel_id, text in [
        (ANN, TEXT, MENTION),
        (ANN, TEXT, f"<@&{role}>"),
        (ANN, TEXT, "@everyone"),
        (BOB, TEXT, "own"),
        (ANN, thread, "followed"),
    ]:
        sent = await scene.do("create_message", {"content": text}, who, channel_id=channel_id)
        assert (await scene.events())["MESSAGE_CREATE"]["content"] == text
        at = {"channel_id": channel_id, "message_id": id_of(sent)}
        await scene.do("update_message", {"content": "no mention"}, who, **at)
        assert "MESSAGE_UPDATE" in await scene.events(), text
    for name, event in ("create_pin", "CHANNEL_PINS_UPDATE"), ("delete_message", "MESSAGE_DELETE"):
        await scene.do(name, message_id=scene.first)
        assert event in await scene.events()
    await scene.deny(P.READ_MESSAGE_HISTORY)
    await scene.say("cannot be fetched later")
    assert "MESSAGE_CREATE" in await scene.events()
    assert TOPIC not in scene.worker.broker.topics


async def test_timers_send_mentions_and_marks(scene, monkeypatch):
    monkeypatch.setattr(writer, "NOTIFY_DELAY_S", 0.01)
    await scene.say("plain")
    await scene.say(MENTION)
    assert (await next_event(scene.bob, "MESSAGE_CREATE"))["content"] == MENTION
    monkeypatch.setattr(writer, "INTERVAL_S", 0.01)
    last = await scene.say("plain")
    await wait_until(lambda: scene.worker.runtime.log.last_id(TEXT) == last)


async def test_a_new_reader_gets_exactly_the_later_messages(scene):
    wishes = {"channels": [TEXT]}, {"notify": True}, {"exceptions": [TEXT]}, {"keywords": ["kiln"]}
    for wish in wishes:
        last = await scene.say("kiln before")
        await set_focus(scene.bob, **wish)
        assert scene.worker.runtime.log.last_id(TEXT) == last
        for _ in range(2):
            await scene.say("kiln after")
            await next_event(scene.bob, "MESSAGE_CREATE")
        await scene.pause()
    assert texts(scene.bob) == ["kiln after"] * 2 * len(wishes)
    await scene.say("before")
    unfocused = await scene.worker.log_in(ANN)
    for _ in range(2):
        await scene.say("after")
        await next_event(unfocused, "MESSAGE_CREATE")
    assert texts(unfocused) == ["after"] * 2


async def test_a_skipped_reaction_outdates_the_copy_of_a_history(scene):
    scene.cluster.env.clock.seconds += 10
    await scene.do("add_my_message_reaction", message_id=scene.first, emoji_name="🔥")
    await scene.events()
    scene.cluster.env.clock.seconds += 2
    assert (await set_focus(scene.bob, channels=[TEXT]))["quiet_ms"] == {str(TEXT): 2000}


async def test_pages_are_current_before_and_after_a_digest(scene):
    for has_digest in False, True, False:
        last = await scene.say("new")
        if has_digest:
            await scene.events()
        page = await scene.worker.call("list_messages", BOB, channel_id=TEXT)
        assert b"%d" % last in bytes(page[0])
        assert scene.worker.runtime.log.last_id(TEXT) == last


async def test_a_guild_that_shrinks_keeps_its_digests(scene):
    await scene.other.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOT)
    await scene.other.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
    await next_event(scene.bob, "GUILD_DELETE")
    scene.worker.runtime.evict([GUILD_ID])
    scene.worker.client.evict_idle()
    assert GUILD_ID not in {topic.id for topic in scene.worker.broker.topics}


async def test_a_lost_last_digest_is_noticed(scene, monkeypatch):
    scene.worker.broker.muted = {DIGEST}
    await scene.say(MENTION)
    monkeypatch.setattr(subscription, "SILENCE_S", 0)
    assert "MESSAGE_CREATE" in await scene.events()


@with_and_without_valkey
async def test_a_digest_dies_with_its_leader_and_the_next_writes_none(scene, monkeypatch):
    await scene.say(MENTION)
    for _ in range(2):
        await scene.cluster.leader.network.flush()
    await scene.worker.client.subscriber.sync([BROADCAST])
    await scene.say(MENTION + "?")
    monkeypatch.setattr(writer, "LARGE_GUILD_THRESHOLD", 250)
    await scene.cluster.fail_over()
    await wait_until(lambda: MENTION + "?" in texts(scene.bob))
    await scene.say(MENTION + "!")
    await next_event(scene.bob, "MESSAGE_CREATE")
    assert texts(scene.bob) == [MENTION, MENTION + "?", MENTION + "!"]


async def test_a_loss_in_the_broker_keeps_what_a_paused_worker_has_not_read(scene):
    await scene.say(MENTION)
    scene.cluster.broker.clear()
    await scene.say(MENTION + "!")
    await scene.events()
    assert texts(scene.bob) == [MENTION, MENTION + "!"]


@pytest.mark.parametrize("seed", range(2))
async def test_mentions_arrive_once_and_by_the_permissions_of_their_time(scene, seed):
    rng, broker, expected, is_denied = random.Random(seed), scene.worker.broker, [], False
    for step in range(120):
        match rng.randrange(12):
            case 0:
                is_denied = not is_denied
                await scene.deny(P.VIEW_CHANNEL * is_denied)
            case 1:
                broker.muted ^= {DIGEST}
            case 2:
                broker.cut()
                broker.is_cut = False
            case 3:
                await set_focus(scene.bob, channels=rng.choice([[], [], [TEXT]]))
            case 4 if step % 2:
                await rng.choice([scene.cluster.hand_over, scene.cluster.fail_over])()
            case 5 | 6:
                await send_digest(scene.cluster)
            case 7 | 8:
                await scene.say(text := f"{MENTION} {step}")
                expected += [] if is_denied else [text]
            case _:
                await scene.say("secret" if is_denied else "plain")
    broker.muted = set()
    await scene.say("plain")
    await scene.events()
    assert [text for text in texts(scene.bob) if text != "plain"] == expected
    assert INVALID_SESSION not in scene.bob.ops()
