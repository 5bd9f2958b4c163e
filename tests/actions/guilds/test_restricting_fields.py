"""A field that restricts access is enforced or refused, and never ignored."""

from typing import Any

import pytest

from hearth.core.errors import (
    FEATURE_DISABLED,
    INVALID_FORM,
    MISSING_PERMISSIONS,
    NOT_INVITED,
    UNKNOWN_INVITE_TARGETS,
)
from hearth.core.guilds.channels import SPOILER_CHANNEL, ChannelType
from hearth.core.permissions import P
from hearth.core.threads.forums import ChannelFlag
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.fake_source import TALK
from tests.support.actions.import_runs import ImportEnv, losses, move
from tests.support.actions.onboarding import (
    DAN,
    EVE,
    call_in_guild,
    create_accounts,
    create_invite,
    get_member,
)

__all__ = ["move"]

HIDDEN_FROM_ALL = [{"id": GUILD, "type": 0, "deny": str(P.VIEW_CHANNEL)}]


async def list_targets(app: AppHarness, code: str) -> list[int]:
    _, *lines = (await app.call("get_invite_target_users", ANN, code=code)).split()
    return [int(line) for line in lines]


async def test_a_list_of_ids_admits_only_its_users(app: AppHarness) -> None:
    await create_accounts(app)
    open_code = await create_invite(app, role_ids=[MODS])
    code = await create_invite(app, target_user_ids=[DAN, DAN], role_ids=[MODS])
    assert code != open_code
    assert await list_targets(app, code) == [DAN]
    app.take_events()
    await app.expect_error(NOT_INVITED, "accept_invite", EVE, code=code)
    await app.call("accept_invite", DAN, code=code)
    assert (await get_member(app, DAN))["roles"] == [str(MODS)]


@pytest.mark.parametrize(
    ("body", "has_file"),
    [
        ({"target_user_ids": []}, False),
        ({"target_user_ids": [BOB, 404]}, False),
        ({"target_user_ids": [BOB], "target_users_file": str(BOB)}, False),
        ({"target_user_ids": [BOB]}, True),
    ],
)
async def test_an_unclear_list_creates_no_invite(
    app: AppHarness, body: Any, has_file: bool
) -> None:
    files = [await uploaded_file(app, "target_users_file", b"1002")] if has_file else []
    error = await app.expect_error(
        INVALID_FORM, "create_channel_invite", ANN, body, uploads=files, channel_id=TEXT
    )
    assert [*error.body["errors"]] == ["target_user_ids"]


async def test_target_users_are_added_and_removed(app: AppHarness) -> None:
    await create_accounts(app)
    code = await create_invite(app, target_user_ids=[DAN])
    await app.call("add_invite_target_user", ANN, code=code, user_id=EVE)
    await app.call("bulk_add_invite_target_users", ANN, {"user_ids": [EVE, CAT]}, code=code)
    assert await list_targets(app, code) == [DAN, EVE, CAT]
    await app.call("remove_invite_target_user", ANN, code=code, user_id=EVE)
    await app.call("bulk_remove_invite_target_users", ANN, {"user_ids": [DAN, CAT, 404]}, code=code)
    assert await list_targets(app, code) == []

    open_code = await create_invite(app)
    app.take_events()
    await app.expect_error(NOT_INVITED, "accept_invite", DAN, code=code)
    await app.expect_error(INVALID_FORM, "add_invite_target_user", ANN, code=code, user_id=404)
    for name in ("add_invite_target_user", "remove_invite_target_user"):
        await app.expect_error(MISSING_PERMISSIONS, name, BOB, code=code, user_id=EVE)
        await app.expect_error(UNKNOWN_INVITE_TARGETS, name, ANN, code=open_code, user_id=EVE)


@pytest.mark.parametrize(
    ("name", "body"),
    [
        ("create_guild_channel", {"name": "finale", "flags": SPOILER_CHANNEL}),
        ("update_channel", {"flags": SPOILER_CHANNEL}),
        (
            "create_my_guild",
            {"name": "Club", "channels": [{"name": "a", "flags": SPOILER_CHANNEL}]},
        ),
    ],
)
async def test_a_gate_that_hearth_lacks_is_refused(app: AppHarness, name: str, body: Any) -> None:
    await app.expect_error(FEATURE_DISABLED, name, ANN, body, guild_id=GUILD, channel_id=TEXT)


@pytest.mark.parametrize(
    ("kind", "field", "value"),
    [
        ("channel", "locked", True),
        ("thread", "nsfw", True),
        ("thread", "permission_overwrites", HIDDEN_FROM_ALL),
        ("group", "nsfw", True),
        ("group", "permission_overwrites", HIDDEN_FROM_ALL),
    ],
)
async def test_a_restriction_of_another_channel_type_is_refused(
    app: AppHarness, kind: str, field: str, value: object
) -> None:
    thread = await app.call("create_thread", ANN, {"name": "t"}, channel_id=TEXT)
    group = await app.call("create_dm", ANN, {"recipients": [BOB, CAT]})
    channel_id = int({"channel": TEXT, "thread": thread["id"], "group": group["id"]}[kind])
    app.take_events()
    error = await app.expect_error(
        INVALID_FORM, "update_channel", ANN, {field: value}, channel_id=channel_id
    )
    assert [*error.body["errors"]] == [field]
    await app.call("update_channel", ANN, {field: type(value)()}, channel_id=channel_id)


async def test_a_new_forum_keeps_its_restrictions_and_has_no_private_posts(app: AppHarness) -> None:
    flags = int(ChannelFlag.HIDE_MEDIA_DOWNLOAD_OPTIONS)
    body = {"name": "art", "type": ChannelType.GUILD_MEDIA, "flags": flags}
    forum = await call_in_guild(app, "create_guild_channel", ANN, body)
    assert forum["flags"] == flags
    app.take_events()
    post = {"name": "t", "type": ChannelType.PRIVATE_THREAD, "message": {"content": "secret"}}
    error = await app.expect_error(
        INVALID_FORM, "create_thread", ANN, post, channel_id=int(forum["id"])
    )
    assert [*error.body["errors"]] == ["type"]


async def test_an_import_names_the_loss_of_a_spoiler_gate(move: ImportEnv) -> None:
    (channel,) = (each for each in move.old.community.channels if each.id == TALK)
    channel.flags = SPOILER_CHANNEL
    assert losses(await move.whole())["channel_spoiler"] == 1


async def test_an_owner_limits_prunes_to_administrators(app: AppHarness) -> None:
    async def grant(permissions: int) -> None:
        body = {"permissions": str(permissions)}
        await app.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=MODS)

    denied = MISSING_PERMISSIONS
    await grant(P.KICK_MEMBERS | P.MANAGE_GUILD)
    await app.call("update_guild", ANN, {"features": ["PRUNE_REQUIRES_ADMIN"]}, guild_id=GUILD)
    app.take_events()
    await app.expect_error(denied, "prune_guild", CAT, {}, guild_id=GUILD)
    for name in ("preview_prune_guild", "list_prunable_members"):
        await app.expect_error(denied, name, CAT, guild_id=GUILD)
    await grant(P.ADMINISTRATOR)
    assert "pruned" in await app.call("prune_guild", CAT, {}, guild_id=GUILD)
    app.take_events()
    await app.expect_error(denied, "update_guild", CAT, {"features": []}, guild_id=GUILD)
