"""Whoever loses access loses their bots, webhook URLs, invites and templates, and nobody else's."""

from collections.abc import Awaitable, Callable
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.core.commits import Entity
from hearth.core.errors import INVALID_WEBHOOK_TOKEN, ApiError
from hearth.core.guilds.invite_access import can_see_invite
from hearth.core.guilds.members import Member
from hearth.core.operations import ANONYMOUS, OPERATOR
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from hearth.core.webhooks.tokens import derive_reader_token
from hearth.runtime.moderation.offboarding import offboard
from hearth.runtime.moderation.paused import is_application_paused
from tests.support.actions.accounts import operate, register
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.oauth import (
    APP,
    NO_TOKEN,
    add_bot,
    authorize,
    authorize_params,
    create_application,
)
from tests.support.actions.onboarding import call_in_guild
from tests.support.actions.sanctions import sanction, set_everyone_permissions
from tests.support.actions.sso import user_id
from tests.support.actions.undo import list_undoable, undo

Loss = Callable[[AppHarness, int], Awaitable[object]]

LOSSES: dict[str, Loss] = {
    "role taken": lambda app, role_id: call_in_guild(
        app, "delete_guild_member_role", user_id=BOB, role_id=role_id
    ),
    "role weakened": lambda app, role_id: call_in_guild(
        app, "update_guild_role", ANN, {"permissions": 0}, role_id=role_id
    ),
    "role deleted": lambda app, role_id: call_in_guild(app, "delete_guild_role", role_id=role_id),
    "left": lambda app, _: call_in_guild(app, "leave_guild", BOB),
    "kicked": lambda app, _: sanction(app, "kick"),
    "banned": lambda app, _: sanction(app, "ban"),
}
each_loss = pytest.mark.parametrize("loss", LOSSES)


@pytest.fixture
async def admin_role(app: AppHarness) -> int:
    """Make bob an administrator, and return the role's ID."""
    app.principals[NO_TOKEN] = ANONYMOUS
    role = await call_in_guild(app, "create_guild_role", ANN, {"permissions": P.ADMINISTRATOR})
    await call_in_guild(app, "add_guild_member_role", user_id=BOB, role_id=int(role["id"]))
    return int(role["id"])


async def store(app: AppHarness, *, save: Any = (), delete: Any = ()) -> None:
    """Change the guild without the consequences, to get the state that an upgrade leaves."""
    aggregate = await app.leader.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        await app.leader.commit(aggregate, save=save, delete=delete)


async def succeeds(app: AppHarness, name: str, who: int, body: Any = None, **params: Any) -> bool:
    app.clock.seconds += 10
    try:
        await app.call(name, who, body, **params)
    except ApiError:
        return False
    return True


async def bot_reads(app: AppHarness) -> bool:
    return await succeeds(app, "list_messages", APP, channel_id=HIDDEN)


def path(hook: dict[str, Any]) -> dict[str, Any]:
    return {"webhook_id": int(hook["id"]), "webhook_token": hook["token"]}


async def posts(app: AppHarness, hook: dict[str, Any]) -> bool:
    return await succeeds(app, "execute_webhook", NO_TOKEN, {"content": "hi"}, **path(hook))


async def create_hook(app: AppHarness, who: int) -> dict[str, Any]:
    return await app.call("create_webhook", who, {"name": "CI"}, channel_id=TEXT)


async def read_hook(app: AppHarness, who: int) -> dict[str, Any]:
    (hook,) = await call_in_guild(app, "get_guild_webhooks", who)
    return hook


# Bots


@each_loss
@pytest.mark.parametrize("link", ["owner", "installer", "both", "earlier installer", "operator"])
async def test_a_bot_loses_access_with_its_person(
    app: AppHarness, admin_role: int, link: str, loss: str
) -> None:
    await create_application(app, owner_id=CAT if "installer" in link else BOB)
    await add_bot(app, ANN if link == "owner" else BOB, P.ADMINISTRATOR)
    added = (await app.snapshot()).integrations[APP]
    if link == "operator":
        await store(app, delete=[added])
    elif link == "earlier installer":
        await store(app, save=[replace(added, is_cap_deferred=True)])
    assert await bot_reads(app)
    await LOSSES[loss](app, admin_role)
    assert not await bot_reads(app)
    await call_in_guild(app, "take_over_guild_bot", user_id=APP)
    assert await bot_reads(app)


async def test_undoing_a_demotion_restores_the_bot(app: AppHarness, admin_role: int) -> None:
    await create_application(app, owner_id=BOB)
    await add_bot(app, ANN, P.ADMINISTRATOR)
    await LOSSES["role taken"](app, admin_role)
    actions = await list_undoable(app, user_id=ANN)
    await undo(app, action_ids=[actions[0]["id"]])
    assert await bot_reads(app)


async def test_a_former_owner_loses_their_bot(app: AppHarness) -> None:
    await create_application(app, owner_id=ANN)
    await add_bot(app, ANN, P.ADMINISTRATOR)
    await store(app, delete=[(await app.snapshot()).integrations[APP]])
    await operate(app, "transfer_guild", {"guild": str(GUILD), "user": "cat"})
    assert not await bot_reads(app)


async def test_an_ordinary_members_bot_keeps_what_a_manager_gave_it(app: AppHarness) -> None:
    await create_application(app, owner_id=BOB)
    await add_bot(app, ANN, P.ADMINISTRATOR)
    role = await call_in_guild(app, "create_guild_role", ANN, {"permissions": P.STREAM})
    for name in ("add_guild_member_role", "delete_guild_member_role"):
        await call_in_guild(app, name, user_id=BOB, role_id=int(role["id"]))
    await call_in_guild(app, "leave_guild", BOB)
    assert await bot_reads(app)


async def test_an_earlier_bot_keeps_its_permissions_and_is_marked(app: AppHarness) -> None:
    await create_application(app)
    await add_bot(app, ANN, P.ADMINISTRATOR)
    added = (await app.snapshot()).integrations[APP]
    await store(app, save=[replace(added, user_id=BOB, is_cap_deferred=True)])
    await call_in_guild(app, "leave_guild", CAT)
    assert await bot_reads(app)
    bot = await call_in_guild(app, "get_guild_bot", user_id=APP)
    assert bot["cap_deferred"]
    assert int(bot["withheld"]) & int(bot["permissions"]) & P.ADMINISTRATOR


async def test_a_manager_takes_over_an_application_without_a_bot(
    app: AppHarness, admin_role: int
) -> None:
    await create_application(app)
    await authorize(app, BOB, authorize_params("applications.commands"), guild_id=GUILD)
    await LOSSES["left"](app, admin_role)
    assert (await call_in_guild(app, "get_guild_bot", user_id=APP))["stranded"]
    await call_in_guild(app, "take_over_guild_bot", user_id=APP)
    assert not (await call_in_guild(app, "get_guild_bot", user_id=APP))["stranded"]
    assert APP not in (await app.snapshot()).members


@pytest.mark.usefixtures("admin_role")
@pytest.mark.parametrize("link", ["own commands", "another's commands", "operator's bot"])
async def test_commands_rest_with_their_owner_unless_somebody_else_vouches(
    app: AppHarness, link: str
) -> None:
    await create_application(app, owner_id=BOB)
    if link == "operator's bot":
        await app.join(APP)
    else:
        who = BOB if link == "own commands" else ANN
        await authorize(app, who, authorize_params("applications.commands"), guild_id=GUILD)
    application = await app.leader.metadata.get_application(APP)
    assert application is not None
    await sanction(app, "kick")
    is_paused = await is_application_paused(app.leader, await app.snapshot(), application)
    assert is_paused == (link == "own commands")
    await operate(app, "suspend_user", {"user": "bob"})
    assert await is_application_paused(app.leader, await app.snapshot(), application)


async def test_a_bot_that_owns_the_guild_outlasts_a_ban_of_its_owner(app: AppHarness) -> None:
    await create_application(app, owner_id=BOB)
    await app.join(APP)
    await store(app, save=[replace((await app.snapshot()).required_guild, owner_id=APP)])
    await call_in_guild(app, "ban_user_from_guild", APP, user_id=BOB)
    assert not (await app.snapshot()).members[APP].holds


# Webhooks


@each_loss
@pytest.mark.parametrize("link", ["reader", "creator", "earlier creator"])
async def test_only_the_persons_own_url_ends(
    app: AppHarness, admin_role: int, link: str, loss: str
) -> None:
    created = await create_hook(app, ANN if link == "reader" else BOB)
    if link == "earlier creator":
        stored = (await app.snapshot()).webhooks[int(created["id"])]
        await store(app, save=[replace(stored, outlives_creator=True)])
    anns = await read_hook(app, ANN)
    bobs = await read_hook(app, BOB)
    assert await posts(app, bobs)
    await LOSSES[loss](app, admin_role)
    assert not await posts(app, bobs)
    for name in ("get_webhook_by_token", "delete_webhook_by_token"):
        assert not await succeeds(app, name, NO_TOKEN, **path(bobs))
    assert await posts(app, anns)


@pytest.mark.parametrize("creator", [ANN, BOB])
async def test_a_url_ends_with_access_to_its_channel(app: AppHarness, creator: int) -> None:
    app.principals[NO_TOKEN] = ANONYMOUS
    at: dict[str, Any] = {"channel_id": TEXT, "overwrite_id": BOB}
    allow = {"type": 1, "allow": P.MANAGE_WEBHOOKS}
    await app.call("set_channel_permission_overwrite", ANN, allow, **at)
    await create_hook(app, creator)
    (hook,) = await app.call("list_channel_webhooks", BOB, channel_id=TEXT)
    await app.call("delete_channel_permission_overwrite", ANN, **at)
    assert not await posts(app, hook)
    await app.call("set_channel_permission_overwrite", ANN, allow, **at)
    assert await posts(app, hook)


@pytest.mark.usefixtures("admin_role")
@pytest.mark.parametrize("is_banned", [False, True])
async def test_an_earlier_url_ends_with_its_creators_account(
    app: AppHarness, is_banned: bool
) -> None:
    bobs = await create_hook(app, BOB)
    stored = (await app.snapshot()).webhooks[int(bobs["id"])]
    await store(app, save=[replace(stored, outlives_creator=True)])
    anns = await read_hook(app, ANN)
    if is_banned:
        await sanction(app, "ban")
    await operate(app, "delete_user", {"user": "bob"})
    assert (await posts(app, anns), await posts(app, bobs)) == (True, False)


@pytest.mark.usefixtures("admin_role")
@pytest.mark.parametrize("action", ["suspend_user", "delete_user"])
@pytest.mark.parametrize("creator", [ANN, BOB])
async def test_a_url_ends_with_its_account(app: AppHarness, creator: int, action: str) -> None:
    await create_hook(app, creator)
    anns = await read_hook(app, ANN)
    bobs = await read_hook(app, BOB)
    await operate(app, action, {"user": "bob"})
    assert (await posts(app, anns), await posts(app, bobs)) == (True, False)


@pytest.mark.usefixtures("admin_role")
async def test_a_token_leads_to_no_other_token(app: AppHarness) -> None:
    anns = await create_hook(app, ANN)
    bobs = await read_hook(app, BOB)
    assert len(bobs["token"]) == len(anns["token"]) == 68
    for name in ("get_webhook_by_token", "update_webhook_by_token"):
        assert (await app.call(name, NO_TOKEN, {}, **path(bobs)))["url"] == bobs["url"]
    stored = (await app.snapshot()).webhooks[int(anns["id"])]
    app.take_events()
    other_reader = bobs["token"][:56] + derive_reader_token(b"", stored, ANN)[56:]
    for token in (other_reader, derive_reader_token(b"another key", stored, BOB), "é" * 68):
        at = path(bobs | {"token": token})
        await app.expect_error(INVALID_WEBHOOK_TOKEN, "get_webhook_by_token", NO_TOKEN, **at)


@pytest.mark.usefixtures("admin_role")
async def test_a_reset_ends_everyones_url(app: AppHarness) -> None:
    anns = await create_hook(app, ANN)
    bobs = await read_hook(app, BOB)
    fresh = await app.call("replace_webhook_token", BOB, webhook_id=int(anns["id"]))
    assert [await posts(app, hook) for hook in (anns, bobs, fresh)] == [False, False, True]


async def test_an_ended_url_does_not_use_up_the_rate_limit(app: AppHarness) -> None:
    app.principals[NO_TOKEN] = ANONYMOUS
    await set_everyone_permissions(app, DEFAULT_PERMISSIONS | P.MANAGE_WEBHOOKS)
    anns = await create_hook(app, ANN)
    bobs = await read_hook(app, BOB)
    await sanction(app, "ban")
    for _ in range(60):
        with pytest.raises(ApiError):
            await app.call("execute_webhook", NO_TOKEN, {"content": "hi"}, **path(bobs))
    await app.call("execute_webhook", NO_TOKEN, {"content": "hi"}, **path(anns))


@pytest.mark.usefixtures("admin_role")
async def test_an_earlier_url_outlives_a_creator_who_was_already_gone(app: AppHarness) -> None:
    hook = await create_hook(app, BOB)
    snapshot = await app.snapshot()
    earlier: Entity = replace(snapshot.webhooks[int(hook["id"])], outlives_creator=True)
    bob: Member = snapshot.members[BOB]
    await store(app, save=[earlier], delete=[bob])
    assert await posts(app, hook)
    await sanction(app, "ban")
    assert not await posts(app, hook)


async def test_an_earlier_url_outlives_a_reader_whose_own_url_ends(
    app: AppHarness, admin_role: int
) -> None:
    anns = await create_hook(app, ANN)
    stored = (await app.snapshot()).webhooks[int(anns["id"])]
    await store(app, save=[replace(stored, outlives_creator=True)])
    await set_everyone_permissions(app, DEFAULT_PERMISSIONS | P.MANAGE_WEBHOOKS)
    cats = await read_hook(app, CAT)
    deny = {"type": 1, "deny": P.MANAGE_WEBHOOKS}
    await app.call("set_channel_permission_overwrite", ANN, deny, channel_id=TEXT, overwrite_id=CAT)
    assert not await posts(app, cats)
    await LOSSES["role taken"](app, admin_role)
    assert (await app.snapshot()).webhooks[stored.id].outlives_creator


async def test_the_operators_url_needs_no_membership(app: AppHarness, admin_role: int) -> None:
    operator = 1
    app.principals[operator] = OPERATOR
    await create_hook(app, BOB)
    await LOSSES["kicked"](app, admin_role)
    assert await posts(app, await read_hook(app, operator))


@pytest.mark.usefixtures("admin_role")
async def test_a_webhook_without_a_url_gives_no_reader_one(app: AppHarness) -> None:
    created = await create_hook(app, ANN)
    stored = (await app.snapshot()).webhooks[int(created["id"])]
    await store(app, save=[replace(stored, token_hash=b"")])
    assert not {"token", "url"} & (await read_hook(app, BOB)).keys()


# Invites and templates


@each_loss
async def test_only_what_everyone_could_create_outlives_a_demotion(
    app: AppHarness, admin_role: int, loss: str
) -> None:
    public = await app.call("create_channel_invite", BOB, {}, channel_id=TEXT)
    private = await app.call("create_channel_invite", BOB, {}, channel_id=HIDDEN)
    template = await call_in_guild(app, "create_guild_template", BOB, {"name": "Den"})
    await LOSSES[loss](app, admin_role)
    is_expelled = loss in ("kicked", "banned")
    assert await succeeds(app, "invite_resolve", NO_TOKEN, code=public["code"]) != is_expelled
    assert not await succeeds(app, "invite_resolve", NO_TOKEN, code=private["code"])
    assert not await succeeds(app, "get_guild_template", NO_TOKEN, code=template["code"])


@pytest.mark.parametrize("kind", ["invite", "template"])
async def test_weakening_a_role_reaches_each_kind_of_creator(
    app: AppHarness, admin_role: int, kind: str
) -> None:
    if kind == "invite":
        created = await app.call("create_channel_invite", BOB, {}, channel_id=HIDDEN)
    else:
        created = await call_in_guild(app, "create_guild_template", BOB, {"name": "Den"})
    await LOSSES["role weakened"](app, admin_role)
    name = "invite_resolve" if kind == "invite" else "get_guild_template"
    assert not await succeeds(app, name, NO_TOKEN, code=created["code"])


async def test_a_bots_invite_ends_with_its_sponsors_access(
    app: AppHarness, admin_role: int
) -> None:
    await create_application(app)
    await add_bot(app, BOB, P.ADMINISTRATOR)
    invite = await app.call("create_channel_invite", APP, {}, channel_id=HIDDEN)
    await LOSSES["role taken"](app, admin_role)
    assert not await succeeds(app, "invite_resolve", NO_TOKEN, code=invite["code"])
    await call_in_guild(app, "add_guild_member_role", user_id=BOB, role_id=MODS)
    assert await succeeds(app, "invite_resolve", NO_TOKEN, code=invite["code"])


@pytest.mark.parametrize("link", ["owner", "installer"])
async def test_a_stranded_bots_invite_is_paused(
    app: AppHarness, admin_role: int, link: str
) -> None:
    await create_application(app, owner_id=BOB if link == "owner" else CAT)
    await add_bot(app, ANN if link == "owner" else BOB, P.ADMINISTRATOR)
    invite = await app.call("create_channel_invite", APP, {}, channel_id=TEXT)
    await LOSSES["kicked"](app, admin_role)
    assert not await succeeds(app, "invite_resolve", NO_TOKEN, code=invite["code"])


async def test_a_demoted_members_invite_follows_the_roles_that_they_keep(
    app: AppHarness, admin_role: int
) -> None:
    invite = await app.call("create_channel_invite", BOB, {}, channel_id=TEXT)
    deny = {"type": 0, "deny": P.CREATE_INSTANT_INVITE}
    at: dict[str, Any] = {"channel_id": TEXT, "overwrite_id": admin_role}
    await app.call("set_channel_permission_overwrite", ANN, deny, **at)
    await LOSSES["role weakened"](app, admin_role)
    assert not await succeeds(app, "invite_resolve", NO_TOKEN, code=invite["code"])


@pytest.mark.parametrize("loss", ["left", "kicked"])
async def test_only_a_moderator_ends_the_wait_in_the_raid_queue(app: AppHarness, loss: str) -> None:
    invite = await app.call("create_channel_invite", BOB, {}, channel_id=TEXT)
    await sanction(app, "queue")
    await LOSSES[loss](app, 0)
    assert not await succeeds(app, "invite_resolve", CAT, code=invite["code"])
    (departure,) = await app.leader.metadata.list_departures(GUILD, {BOB})
    assert departure.queued == (loss == "left")


async def invite_roles(app: AppHarness, code: str) -> set[int]:
    invite = await app.leader.metadata.invite(code)
    assert invite is not None
    return {*invite.role_ids}


async def create_role_invite(app: AppHarness, who: int) -> tuple[str, int, int]:
    """Return the code of an invite, and its two roles. The first has a management permission."""
    role_ids = [
        int((await call_in_guild(app, "create_guild_role", ANN, {"permissions": bits}))["id"])
        for bits in (P.BAN_MEMBERS, P.STREAM)
    ]
    invite = await app.call("create_channel_invite", who, {"role_ids": role_ids}, channel_id=TEXT)
    return invite["code"], role_ids[0], role_ids[1]


@each_loss
async def test_a_code_that_a_demoted_member_saw_gives_no_management_role(
    app: AppHarness, admin_role: int, loss: str
) -> None:
    code, _, plain = await create_role_invite(app, ANN)
    assert len(await call_in_guild(app, "list_guild_invites", BOB)) == 1
    await LOSSES[loss](app, admin_role)
    assert await invite_roles(app, code) == {plain}


@pytest.mark.usefixtures("admin_role")
async def test_a_former_owner_keeps_no_code_that_gives_a_management_role(app: AppHarness) -> None:
    code, _, plain = await create_role_invite(app, BOB)
    await operate(app, "transfer_guild", {"guild": str(GUILD), "user": "cat"})
    assert await invite_roles(app, code) == {plain}


@pytest.mark.parametrize("inviter", [ANN, BOB])
async def test_an_invite_keeps_its_roles_if_no_other_reader_is_demoted(
    app: AppHarness, admin_role: int, inviter: int
) -> None:
    code, managing, plain = await create_role_invite(app, inviter)
    if inviter == BOB:
        await LOSSES["role taken"](app, admin_role)
    await register(app, "dan")
    dan = await user_id(app)
    await app.join(dan)
    for member_id in (CAT, dan):  # Cat can still give the roles afterward, and dan never could.
        for name in ("add_guild_member_role", "delete_guild_member_role"):
            await call_in_guild(app, name, user_id=member_id, role_id=managing)
    assert await invite_roles(app, code) == {managing, plain}


async def test_an_invite_for_named_users_keeps_its_roles(app: AppHarness, admin_role: int) -> None:
    body = {"role_ids": [MODS], "target_user_ids": [CAT]}
    invite = await app.call("create_channel_invite", ANN, body, channel_id=TEXT)
    await LOSSES["kicked"](app, admin_role)
    assert await invite_roles(app, invite["code"]) == {MODS}


@pytest.mark.usefixtures("admin_role")
async def test_a_removal_brings_back_nothing_that_its_commit_deletes(app: AppHarness) -> None:
    code, _, _ = await create_role_invite(app, ANN)
    allow = {"type": 1, "allow": P.VIEW_CHANNEL}
    for id in (TEXT, HIDDEN):
        at: dict[str, Any] = {"channel_id": id, "overwrite_id": BOB}
        await app.call("set_channel_permission_overwrite", ANN, allow, **at)
    snapshot = await app.snapshot()
    invite = await app.leader.metadata.invite(code)
    assert invite is not None
    delete = [snapshot.members[BOB], snapshot.channels[TEXT], invite]
    changes = await offboard(app.leader, snapshot, entries=[], save=[], delete=delete)
    assert [row.id for row in changes.save] == [HIDDEN]
    assert not any(isinstance(row, type(invite)) for row in changes.store_only)


async def test_the_operator_sees_an_invite_with_roles(app: AppHarness) -> None:
    code, _, _ = await create_role_invite(app, ANN)
    invite = await app.leader.metadata.invite(code)
    assert invite is not None
    assert can_see_invite(await app.snapshot(), None, invite)


async def test_becoming_an_administrator_is_no_demotion(app: AppHarness, admin_role: int) -> None:
    await create_application(app, owner_id=CAT)
    await add_bot(app, ANN, P.ADMINISTRATOR)
    await call_in_guild(app, "update_guild_member", ANN, {"roles": [admin_role]}, user_id=CAT)
    assert (await app.snapshot()).integrations[APP].user_id == ANN


@pytest.mark.parametrize("loss", ["role taken", "kicked"])
async def test_leaving_does_not_resume_a_paused_invite(
    app: AppHarness, admin_role: int, loss: str
) -> None:
    channel_id = TEXT if loss == "kicked" else HIDDEN
    invite = await app.call("create_channel_invite", BOB, {}, channel_id=channel_id)
    await LOSSES[loss](app, admin_role)
    if loss == "kicked":
        await app.join(BOB)
    await LOSSES["left"](app, admin_role)
    assert not await succeeds(app, "invite_resolve", NO_TOKEN, code=invite["code"])


async def test_an_ordinary_members_invite_outlives_their_membership(app: AppHarness) -> None:
    allow = {"type": 1, "allow": P.VIEW_CHANNEL}
    at: dict[str, Any] = {"channel_id": HIDDEN, "overwrite_id": BOB}
    await app.call("set_channel_permission_overwrite", ANN, allow, **at)
    invite = await app.call("create_channel_invite", BOB, {}, channel_id=HIDDEN)
    await call_in_guild(app, "leave_guild", BOB)
    assert await succeeds(app, "invite_resolve", CAT, code=invite["code"])


@pytest.mark.usefixtures("admin_role")
async def test_banning_a_bot_with_its_person_leaves_nothing_of_it(app: AppHarness) -> None:
    await create_application(app, owner_id=BOB)
    await add_bot(app, BOB, P.ADMINISTRATOR)
    hook = await create_hook(app, APP)
    snapshot = await app.snapshot()
    earlier = [
        replace(snapshot.webhooks[int(hook["id"])], outlives_creator=True),
        replace(snapshot.integrations[APP], is_cap_deferred=True),
    ]
    await store(app, save=earlier)
    await call_in_guild(app, "bulk_ban_users_from_guild", ANN, {"user_ids": [BOB, APP]})
    snapshot = await app.snapshot()
    assert (APP in snapshot.members, snapshot.integrations, snapshot.webhooks) == (False, {}, {})
