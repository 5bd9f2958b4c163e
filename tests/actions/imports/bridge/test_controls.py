"""What the owner sees and does: connecting, pauses, failures and the finish."""

import asyncio
from functools import partial

import pytest

from hearth.actions.imports.bridge import operations, service
from hearth.actions.imports.bridge.link import BlockedError
from hearth.core.errors import (
    IMPORT_STEP_IMPOSSIBLE,
    MISSING_PERMISSIONS,
    STORAGE_FULL,
    UNKNOWN_GUILD,
    ApiError,
)
from hearth.core.imports.bridge.ports import RemoteEvent
from hearth.core.imports.foreign import (
    ForeignOverwrite,
)
from hearth.core.imports.ports import ImportSourceError, RateLimitedError
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, GUILD
from tests.support.actions.fake_bridge import DENIED, DOWN
from tests.support.actions.fake_source import EVE, OLD, ROLE, TALK


@pytest.mark.parametrize("side", ["here", "there"])
@pytest.mark.parametrize(("role", "name"), [(ROLE, "@elders"), (OLD, "@everyone")])
async def test_a_pause_names_the_role_that_differs(it, side, role, name):
    async def deny(bits):
        if side == "here":
            await it.overwrite(role, bits)
        else:
            overwrite = ForeignOverwrite(id=role, type=0, deny=bits)
            it.discord.channel(TALK).permission_overwrites = [overwrite]
        await it.settle()

    for bits, names in ((P.VIEW_CHANNEL, [name]), (0, []), (P.VIEW_CHANNEL, [name])):
        await deny(bits)
        assert await it.status("reason", "one_sided") == [f"visibility_{side}", names]
    await it.pick()
    await it.fail(BlockedError("audience_differs"))
    assert await it.status("state", "one_sided") == ["starting", [name]]


async def test_the_owner_learns_of_a_person_or_an_administrator_on_one_side(it):
    await it.claim()
    await it.call("update_guild_role", {"permissions": str(P.ADMINISTRATOR)}, role_id=ROLE)
    it.discord.channel(TALK).permission_overwrites = [
        ForeignOverwrite(id=ROLE, type=0, deny=P.VIEW_CHANNEL),
        ForeignOverwrite(id=EVE, type=1, deny=P.VIEW_CHANNEL),
    ]
    await it.settle()
    assert await it.status("state", "one_sided") == ["live", ["bob", "@elders"]]


async def test_only_the_owner_of_a_followed_import_has_controls(imported):
    it, app = imported, imported.app
    assert (await app.call("get_bridge", ANN, guild_id=GUILD))["state"] == "unavailable"
    await it.call("update_guild_role", {"permissions": str(P.ADMINISTRATOR)}, role_id=ROLE)
    await it.call("add_guild_member_role", user_id=BOB, role_id=ROLE)
    app.take_events()
    await it.call("set_bridge_consent", {"enabled": True}, BOB)
    await app.expect_error(MISSING_PERMISSIONS, "finish_bridge", BOB, guild_id=OLD)
    await app.expect_error(IMPORT_STEP_IMPOSSIBLE, "finish_bridge", it.move.owner, guild_id=OLD)
    await app.expect_error(UNKNOWN_GUILD, "get_bridge_consent", ANN, guild_id=OLD)
    await it.job.save(state="done", token=None)
    assert (await it.call("get_bridge"))["state"] == "unavailable"


async def test_active_members_are_counted_across_pages(it, monkeypatch):
    monkeypatch.setattr(operations, "ACTIVITY_PAGE_SIZE", 1)
    it.discord.write("a")
    await it.settle()
    await it.say("b")
    assert (await it.call("get_bridge"))["active_members"] == 1


@pytest.mark.parametrize(("step", "state"), [("open_webhook", "one_way"), ("post", "off")])
async def test_disconnecting_overtakes_a_start(imported, step, state):
    imported.discord.before(step, partial(imported.pick, False))
    await imported.connect()
    assert await imported.status("state") == [state]


@pytest.mark.parametrize(
    ("error", "reason"),
    [
        (ImportSourceError("token_refused"), "token_refused"),
        (ApiError(STORAGE_FULL), "disk_full"),
        (KeyError(), "unreachable"),
    ],
)
async def test_a_failing_step_shows_its_reason_and_only_a_bug_is_logged(it, caplog, error, reason):
    is_retrying = asyncio.Event()

    async def hang():
        is_retrying.set()
        await asyncio.Future()

    it.discord.before("get_access", error, hang)
    it.worker.notify(RemoteEvent())
    task = asyncio.create_task(it.worker.repeat(it.worker.read, it.worker.readable))
    await is_retrying.wait()
    await service.cancel_tasks([task])
    assert await it.status("reason") == [reason]
    assert ("Traceback" in caplog.text) == isinstance(error, KeyError)
    caplog.clear()


async def test_a_finish_that_fails_can_be_repeated(it):
    await it.worker.link.update(last_notice="Moved")
    it.discord.community.channels[:] = [it.discord.channel(TALK)]  # It gets all the hooks.
    for request, hooks, reason in (
        ("get_access", [None, DOWN, DOWN, DOWN], "source_unreachable"),
        ("read_on", [BlockedError("unreachable")], "source_unreachable"),
        ("post", [RateLimitedError(0), RateLimitedError(999)], "rate_limited"),
        ("post", [DENIED], "post_refused"),
        ("delete_webhook", [DOWN], "source_unreachable"),
    ):
        it.discord.before(request, *hooks)
        with pytest.raises(ImportSourceError, match=reason):
            await it.finish()
    await it.finish()
    await it.job.save(state="done", token=None)
    await it.call("finish_bridge", {"notice": "Again"})
    assert (it.discord.texts(), it.discord.has_webhook) == (["Moved"], False)


async def test_the_owner_learns_of_a_guest_in_a_private_channel(it):
    await it.overwrite(OLD, P.VIEW_CHANNEL)
    it.discord.channel(TALK).permission_overwrites = [
        ForeignOverwrite(id=OLD, type=0, deny=P.VIEW_CHANNEL),
        ForeignOverwrite(id=EVE, type=1, allow=P.VIEW_CHANNEL),
    ]
    it.discord.write("hi", it.discord.add_thread("Private", type=12, member_ids=[EVE]).id)
    for _ in range(2):  # The second scan knows of her thread, which doesn't open the channel.
        await it.settle()
    assert await it.status("state", "one_sided") == ["live", ["eve"]]
