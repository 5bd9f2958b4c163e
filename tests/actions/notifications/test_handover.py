"""Each notification and email is sent once while partitions move between leaders."""

import asyncio
from collections.abc import AsyncIterator
from unittest.mock import AsyncMock

import pytest

from hearth.actions.notifications.audiences import AudienceCache
from hearth.actions.notifications.push import outbox
from hearth.actions.users.email_queue import enqueue_email, send_due_emails
from hearth.core.cluster.partitions import partition_of
from hearth.core.errors import SHUTTING_DOWN, ApiError
from hearth.core.notifications.email.ports import OutgoingEmail
from hearth.runtime.runtime import Runtime
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.digests import DigestEnv, post
from tests.support.actions.push import DeviceEnv, dm, line_up, phones, say

__all__ = ["phones", "post"]


@pytest.fixture
async def app() -> AsyncIterator[AppHarness]:
    cluster = await AppHarness.build(2)
    yield cluster
    await cluster.close()


async def move_guild(phones: DeviceEnv, to: Runtime) -> None:
    await phones.app.move(GUILD, to)
    await phones.notifier.recover()


@pytest.mark.parametrize("delay_s", [60, 600])
@pytest.mark.parametrize("how", ["handover", "round trip", "crash"])
async def test_the_next_leader_sends_only_what_was_waiting(
    app: AppHarness, phones: DeviceEnv, how: str, delay_s: int
) -> None:
    await phones.restart()
    await app.call("update_notification_preferences", CAT, {"delay_s": delay_s})
    await say(app, ANN, f"<@{BOB}>")
    assert await phones.new() == [(BOB, "ann: @bob")]
    former = app.leader
    if how == "crash":
        await phones.notifier.save(all_users=False)
        former.partitions.releasing.clear()
        phones.notifiers.pop()
    await move_guild(phones, app.coordinator)
    assert await phones.new(10) == []
    if how == "round trip":
        await move_guild(phones, former)
    assert await phones.new(delay_s) == [(CAT, "ann: @bob")]
    assert await phones.new(delay_s) == []


async def test_a_push_behind_a_slow_one_is_left_to_the_next_leader(
    app: AppHarness, phones: DeviceEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(outbox, "CLOSE_TIMEOUT_S", 0)
    await phones.restart()
    await line_up(app, phones, [f"one <@{BOB}>", f"two <@{BOB}>"])
    await move_guild(phones, app.coordinator)
    phones.open.set()
    assert [text for _, text in await phones.new() if "two" in text] == ["ann: two @bob and 1 more"]


async def test_the_badge_counts_the_channels_of_all_leaders(
    app: AppHarness, phones: DeviceEnv
) -> None:
    async def badges() -> list[int]:
        return [notice.badge for _, notice in await phones.notices()]

    channel_id = await dm(app, ANN, BOB)
    mention_id = await say(app, ANN, f"<@{BOB}>")
    assert await badges() == [1]
    await say(app, ANN, "hello", channel_id)
    assert await badges() == [2]
    await app.call("ack_message", BOB, channel_id=TEXT, message_id=mention_id)
    assert await badges() == [1]


async def test_unmuting_reaches_the_leader_of_a_large_channel(
    app: AppHarness, phones: DeviceEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hearth.actions.notifications.fanout.LARGE_AUDIENCE_SIZE", 1)
    assert not app.leader.leads(CAT)
    for muted in (True, False):
        await app.call("update_notification_settings", CAT, {"muted": muted}, guild_id=str(GUILD))
        app.leader.activity.active_at.clear()
        await say(app, ANN, f"muted: {muted}")
        await phones.new()
    assert (CAT, "ann: muted: False") in await phones.new(61)


async def test_a_digest_follows_its_user(app: AppHarness, post: DigestEnv) -> None:
    former = app.leader_of(CAT)
    await post.say(ANN, f"<@{CAT}>")
    assert await post.later(5) == []
    await app.move(CAT, app.coordinator)
    assert [to for to, _ in await post.later(20)] == ["cat"]
    await app.move(CAT, former)
    assert await post.later(90) == []


async def test_only_the_users_leader_sends_a_queued_email(app: AppHarness, post: DigestEnv) -> None:
    email = OutgoingEmail(to="cat@mail.test", subject="Hello", text="Hello", html="Hello")
    await enqueue_email(app.coordinator, CAT, email, hours=1)
    await app.leader_of(CAT).email.wakeup.wait()
    sent = await asyncio.gather(*map(send_due_emails, app.leaders))
    assert sent == [int(leader.leads(CAT)) for leader in app.leaders]
    assert len(post.box.letters) == 1


async def test_waiting_users_are_indexed_by_partition(app: AppHarness, phones: DeviceEnv) -> None:
    waiting, partition = app.leader.metadata.list_waiting_users, partition_of(GUILD)
    await app.call("update_notification_preferences", CAT, {"delay_s": 600})
    await say(app, ANN, f"<@{BOB}>")
    await phones.new()
    await phones.notifier.save()
    assert (await waiting({partition}), await waiting({partition + 1})) == ([CAT], [])
    await phones.new(601)
    await phones.notifier.save()
    assert await waiting(None) == []


async def test_only_changed_members_are_looked_up_again(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    devices, cache, metadata = DeviceEnv(app), AudienceCache(app.leader), app.leader.metadata
    lookup = AsyncMock(wraps=metadata.get_reachable_users)
    monkeypatch.setattr(metadata, "get_reachable_users", lookup)

    async def load() -> tuple[set[int], set[int]]:
        """Return the users with a device, and those who were looked up."""
        app.clock.seconds += 60
        lookup.reset_mock()
        await cache.refresh()
        snapshot = (await app.leader.load_aggregate(GUILD)).snapshot
        assert snapshot is not None
        audience = (await cache.load({GUILD: snapshot.members}))[GUILD]
        return audience.push_users, {id for call in lookup.call_args_list for id in call.args[0]}

    await devices.add(BOB)
    assert await load() == ({BOB}, {ANN, BOB, CAT})
    assert await load() == ({BOB}, set())
    await devices.add(CAT)
    assert await load() == ({BOB, CAT}, {CAT})
    await app.call("unregister_device", CAT, {"provider": "gcm", "token": f"phone {CAT}"})
    assert await load() == ({BOB}, {CAT})
    await app.call("leave_guild", BOB, guild_id=GUILD)
    assert await load() == (set(), {BOB})
    app.leader.clear_caches()
    assert await load() == (set(), {ANN, CAT})


async def test_a_push_survives_a_failed_device_lookup(
    app: AppHarness, phones: DeviceEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    results = [ApiError(SHUTTING_DOWN), await outbox.load_devices(app.leader, BOB)]
    monkeypatch.setattr(outbox, "load_devices", AsyncMock(side_effect=results))
    monkeypatch.setattr(outbox, "INITIAL_BACKOFF_S", 0.0)
    await say(app, ANN, f"<@{BOB}>")
    await phones.queue_due()
    await phones.more.wait()
    assert await phones.new() == [(BOB, "ann: @bob")]
