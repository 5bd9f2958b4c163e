"""A deleted or transferred guild comes back whole for the undo period, and needs a proof to go."""

from unittest.mock import AsyncMock

import pytest

from hearth.actions.guilds import guilds
from hearth.actions.guilds.bans import BanSweeps
from hearth.actions.messages.consumers.journal import drain
from hearth.actions.messages.copy_sync import sync_stale
from hearth.actions.messages.files.assets import find_asset
from hearth.actions.moderation.undo.expiry import erase_expired
from hearth.actions.webhooks import crossposts
from hearth.core.errors import (
    INVALID_FORM,
    MAX_GUILDS,
    MISSING_PERMISSIONS,
    TRANSFER_REVERSIBLE,
    UNAUTHORIZED,
    UNKNOWN_GUILD,
    ApiError,
)
from hearth.core.guilds.bans import BanSweep
from hearth.core.ids import MAX_ID
from hearth.core.operations import OPERATOR, SYSTEM
from hearth.core.permissions import P
from hearth.core.users.events import EventsLost
from hearth.runtime.follow_ups import drain_outbox, run_after
from hearth.runtime.maintenance import finish_purges
from hearth.runtime.outbox import Step
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.oauth import (
    APP,
    OTHER_APP,
    add_bot,
    authorize,
    authorize_params,
    create_application,
)
from tests.support.actions.ownership import proof
from tests.support.integration.role_matrix import IMAGE

ROOT, SERVER = 1, 2


@pytest.fixture(autouse=True)
def _callers(app: AppHarness) -> None:
    app.principals |= {ROOT: OPERATOR, SERVER: SYSTEM}


async def prove(app: AppHarness, name: str, who: int = ANN, **body: object):
    return await app.call(name, who, body | await proof(app.leader, who), guild_id=GUILD)


async def transfer(app: AppHarness, giver: int, taker: int) -> None:
    await prove(app, "update_guild", giver, owner_id=str(taker))


async def former(app: AppHarness, who: int = ANN) -> list[str]:
    return [each["reason"] for each in (await app.call("list_my_former_guilds", who))["guilds"]]


async def owner(app: AppHarness) -> int:
    return int((await app.call("get_guild", ROOT, guild_id=GUILD))["owner_id"])


async def texts(app: AppHarness, channel_id: int = TEXT) -> list[str]:
    messages = await app.call("list_messages", ANN, channel_id=channel_id)
    return [message["content"] for message in messages if message["content"]]


async def refuse(app: AppHarness, error, name: str, who: int = ANN) -> None:
    body = await proof(app.leader, who)
    app.take_events()
    await app.expect_error(error, name, who, body, guild_id=GUILD)


async def pass_time(app: AppHarness, seconds: float) -> None:
    app.clock.seconds += seconds
    await app.run_job(erase_expired)
    await finish_purges(app.leader)


@pytest.mark.parametrize("name", ["delete_guild", "delete_guild_by_post", "update_guild"])
@pytest.mark.parametrize("password", [None, "not the password"])
async def test_a_token_alone_loses_no_guild(app: AppHarness, name: str, password) -> None:
    await proof(app.leader)
    body = {"owner_id": str(BOB), "password": password}
    await app.expect_error(INVALID_FORM, name, ANN, body, guild_id=GUILD)


@pytest.mark.parametrize("name", ["restore_my_former_guild", "erase_my_former_guild"])
async def test_only_its_owner_with_a_proof_reaches_a_deleted_guild(app: AppHarness, name) -> None:
    await prove(app, "delete_guild")
    await refuse(app, UNKNOWN_GUILD, name, BOB)
    await app.expect_error(INVALID_FORM, name, ANN, guild_id=GUILD)
    await app.expect_error(UNKNOWN_GUILD, name, ANN, await proof(app.leader), guild_id=GUILD + 99)


@pytest.mark.parametrize("name", ["delete_guild", "update_guild"])
async def test_an_administrator_with_a_proof_is_no_owner(app: AppHarness, name: str) -> None:
    body = {"permissions": P.ADMINISTRATOR}
    await app.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=MODS)
    body = {"owner_id": str(CAT)} | await proof(app.leader, CAT)
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, name, CAT, body, guild_id=GUILD)


async def test_naming_the_current_owner_is_no_transfer(app: AppHarness) -> None:
    await app.call("update_guild", ANN, {"owner_id": str(ANN)}, guild_id=GUILD)
    assert await former(app) == []


async def test_an_operators_transfer_leaves_the_new_owner_their_own_undo(app: AppHarness) -> None:
    await app.call("transfer_guild", ROOT, {"guild": "Den", "user": str(BOB)})
    await transfer(app, BOB, CAT)
    assert (await former(app, ANN), await former(app, BOB)) == ([], ["transferred"])


async def test_a_deleted_guild_comes_back_whole(app: AppHarness) -> None:
    await app.call("create_message", BOB, {"content": "minutes"}, channel_id=TEXT)
    invite = await app.call("create_channel_invite", ANN, channel_id=TEXT)
    await app.call("create_webhook", ANN, {"name": "hook"}, channel_id=TEXT)
    body = {"name": "wave", "image": IMAGE}
    emoji = await app.call("create_guild_emoji", ANN, body, guild_id=GUILD)
    image = f"emojis/{emoji['id']}.png"
    reads = "get_guild", "list_guild_members", "list_guild_invites", "get_guild_webhooks"
    before = [await app.call(name, ANN, guild_id=GUILD) for name in reads]
    await prove(app, "delete_guild")
    await pass_time(app, 60)
    assert await find_asset(app.leader, image) is None
    assert await app.leader.metadata.invite(invite["code"]) is None
    assert await former(app) == ["deleted"]
    app.take_events()
    await prove(app, "restore_my_former_guild")
    events = [event for commit in app.commits for event in commit.events]
    told = {event.user for event in events if isinstance(event, EventsLost)}
    assert told == {ANN, BOB, CAT}
    assert [await app.call(name, ANN, guild_id=GUILD) for name in reads] == before
    assert await find_asset(app.leader, image)
    await pass_time(app, app.leader.settings.keep_deleted_s)
    assert (await texts(app), await former(app)) == (["minutes"], [])


@pytest.mark.parametrize("ending", ["restore_my_former_guild", "erase_my_former_guild"])
async def test_an_unfinished_step_waits_for_a_deleted_guild(app: AppHarness, ending: str) -> None:
    leader = app.leader
    await app.call("create_message", BOB, {"content": "spam"}, channel_id=TEXT)
    sweep = BanSweep(guild_id=GUILD, user_id=BOB, oldest=0, newest=MAX_ID)
    step = Step("run_ban_sweeps", {"guild_id": GUILD}, BanSweeps([sweep]))
    async with run_after(leader, GUILD, [step]) as entries:
        await leader.write(entries)
        await prove(app, "delete_guild")

    async def count_steps() -> int:
        await app.run_job(drain_outbox)
        await leader.tasks.wait("follow-up")
        await leader.outbox.flush()
        return len(await leader.metadata.outbox_entries())

    assert await count_steps() == 1
    assert not leader.outbox.found_at  # It doesn't count as overdue.
    await prove(app, ending)
    assert await count_steps() == 0
    if ending == "restore_my_former_guild":
        assert await texts(app) == []


async def test_a_deleted_guild_is_erased_after_the_undo_period(app: AppHarness) -> None:
    await prove(app, "delete_guild")
    await pass_time(app, app.leader.settings.keep_deleted_s - 10)
    assert await former(app) == ["deleted"]
    app.clock.seconds += 20
    await refuse(app, UNKNOWN_GUILD, "restore_my_former_guild")
    await pass_time(app, 0)
    assert await app.leader.metadata.get_guild_row(GUILD) is None


async def test_a_restore_cannot_pass_the_guild_limit(app: AppHarness, monkeypatch) -> None:
    await prove(app, "delete_guild")
    monkeypatch.setattr(guilds, "MAX_GUILDS_PER_USER", 0)
    await refuse(app, MAX_GUILDS, "restore_my_former_guild")


async def test_taking_back_a_transfer_needs_no_room(app: AppHarness, monkeypatch) -> None:
    await transfer(app, ANN, BOB)
    monkeypatch.setattr(guilds, "MAX_GUILDS_PER_USER", 0)
    await prove(app, "restore_my_former_guild")
    assert await owner(app) == ANN


async def test_a_copy_of_the_server_erases_no_guild(app: AppHarness, monkeypatch) -> None:
    await prove(app, "delete_guild")
    stamps = type(app.leader.stamps)
    monkeypatch.setattr(stamps, "may_destroy_messages", AsyncMock(return_value=False))
    await pass_time(app, app.leader.settings.keep_deleted_s + 1)
    assert len(await app.leader.metadata.list_owner_actions()) == 1


async def test_restoring_a_guild_leaves_other_deleted_ones_alone(app: AppHarness) -> None:
    other_id = int((await app.call("create_my_guild", BOB, {"name": "Other"}))["id"])
    await app.call("delete_guild", BOB, await proof(app.leader, BOB), guild_id=other_id)
    await prove(app, "delete_guild")
    await prove(app, "restore_my_former_guild")
    assert await app.leader.metadata.load_snapshot(other_id) is None
    listed = (await app.call("list_my_former_guilds", BOB))["guilds"]
    assert [guild["name"] for guild in listed] == ["Other"]


async def test_an_operators_deletion_overrides_only_its_own_guild(app: AppHarness) -> None:
    await app.call("create_my_guild", BOB, {"name": "Other"})
    await app.call("delete_guild_as_operator", ROOT, {"guild": "Other"})
    await prove(app, "delete_guild")
    assert await former(app) == ["deleted"]


async def test_a_guild_whose_erasure_has_begun_stays_deleted(app: AppHarness) -> None:
    metadata = app.leader.metadata
    await prove(app, "delete_guild")
    await app.leader.write([], await metadata.list_owner_actions())
    await metadata.undelete_guild(GUILD)
    assert await metadata.load_snapshot(GUILD) is None


async def test_a_recovery_reaches_only_the_named_access_in_a_deleted_guild(app: AppHarness) -> None:
    metadata = app.leader.metadata
    other = await app.call("create_my_guild", ANN, {"name": "Other"})
    other_id = int(other["id"])
    for id in APP, OTHER_APP:
        await create_application(app, id)
        for guild_id in GUILD, other_id:
            await authorize(app, ANN, authorize_params("bot", client_id=id), guild_id=guild_id)
    await app.call("update_guild_role", ANN, {"permissions": 8}, guild_id=GUILD, role_id=MODS)
    for who in ANN, CAT:
        await app.call("create_channel_invite", who, {"unique": True}, channel_id=TEXT)
        await app.call("create_webhook", who, {"name": "hook"}, channel_id=TEXT)

    async def count_hidden(application_id: int) -> list[int]:
        invites = await metadata.list_hidden_invites(ANN)
        webhooks = await metadata.list_hidden_webhooks_by_user(ANN)
        integrations = await metadata.list_hidden_integrations(application_id)
        return [len(invites), len(webhooks), len(integrations)]

    # A step may run late, when the guild is back.
    await metadata.delete_hidden_access(GUILD, invite="", webhook_id=0, bot_id=APP)
    assert await count_hidden(APP) == [0, 0, 0]
    await prove(app, "delete_guild")
    assert await count_hidden(APP) == [1, 1, 1]
    await app.call("delete_guild", ANN, await proof(app.leader), guild_id=other_id)
    await metadata.delete_hidden_access(GUILD, invite="", webhook_id=0, bot_id=APP)
    assert (await count_hidden(APP), await count_hidden(OTHER_APP)) == ([1, 1, 1], [1, 1, 2])


async def test_only_an_operator_undoes_an_operators_deletion(app: AppHarness) -> None:
    await transfer(app, ANN, BOB)
    await app.call("delete_guild_as_operator", ROOT, {"guild": "Den"})
    for user_id in ANN, BOB:
        await refuse(app, UNKNOWN_GUILD, "restore_my_former_guild", user_id)
    assert [g["name"] for g in (await app.call("list_deleted_guilds", ROOT))["guilds"]] == ["Den"]
    await app.call("restore_guild_as_operator", ROOT, {"guild": "Den"})
    assert await owner(app) == BOB


async def test_an_erased_account_stays_erased_in_a_restored_guild(app: AppHarness) -> None:
    for user_id in BOB, CAT:
        await app.call("create_message", user_id, {"content": str(user_id)}, channel_id=TEXT)
    thread = await app.call("create_thread", BOB, {"name": "secret", "type": 11}, channel_id=TEXT)
    invite = await app.call("create_channel_invite", BOB, channel_id=TEXT)
    await prove(app, "delete_guild")
    await app.call("delete_user", ROOT, {"user": str(BOB), "purge": True})
    await prove(app, "restore_my_former_guild")
    assert await texts(app) == [str(CAT)]
    assert BOB not in (await app.snapshot()).members
    assert (await app.call("get_channel", ANN, channel_id=int(thread["id"])))["name"] != "secret"
    assert await app.leader.metadata.invite(invite["code"]) is None


async def test_a_guild_whose_owner_is_gone_needs_a_new_one(app: AppHarness) -> None:
    await prove(app, "delete_guild")
    await app.call("delete_user", ROOT, {"user": str(ANN)})
    app.take_events()
    await app.expect_error(INVALID_FORM, "restore_guild_as_operator", ROOT, {"guild": "Den"})
    await app.call("restore_guild_as_operator", ROOT, {"guild": str(GUILD), "owner": str(CAT)})
    assert await owner(app) == CAT
    assert await app.leader.metadata.check() == []


async def test_forwards_follow_a_deleted_guild_and_their_own_sources(app: AppHarness) -> None:
    other = await app.call("create_my_guild", ANN, {"name": "Other"})
    outside = int(other["system_channel_id"])

    async def forward(source_id: int, target_id: int) -> int:
        sent = await app.call("create_message", ANN, {"content": "quote"}, channel_id=source_id)
        reference = {"type": 1, "channel_id": str(source_id), "message_id": sent["id"]}
        body = {"message_reference": reference}
        await app.call("create_message", ANN, body, channel_id=target_id)
        return int(sent["id"])

    async def is_quoted(channel_id: int) -> bool:
        messages = await app.call("list_messages", ANN, channel_id=channel_id)
        return "quote" in str([message.get("message_snapshots") for message in messages])

    async def sync() -> None:
        for runtime in app.leaders:
            await drain(runtime, crossposts.NAME, crossposts.derive)
        await app.run_job(sync_stale)

    await forward(TEXT, outside)
    source_id = await forward(outside, HIDDEN)
    await sync()
    await prove(app, "delete_guild")
    await app.call("delete_message", ANN, channel_id=outside, message_id=source_id)
    await sync()
    assert not await is_quoted(outside)
    await prove(app, "restore_my_former_guild")
    await sync()
    assert (await is_quoted(outside), await is_quoted(HIDDEN)) == (True, False)


async def test_a_transfer_is_in_the_history_and_the_review(app: AppHarness) -> None:
    await transfer(app, ANN, BOB)
    (event,) = await app.leader.metadata.security_changes(ANN, ["guild_transferred"], 0)
    assert (event.detail, event.alert) == ("Den", True)
    item = {"type": "ownership", "id": str(GUILD)}
    review = await app.call("review_user", ROOT, {"user": str(ANN)})
    assert any(item.items() <= each.items() for each in review["items"])
    await app.call("remove_user_item", ROOT, item | {"user": str(ANN)})
    assert (await owner(app), await former(app)) == (ANN, [])


async def test_a_new_owner_cannot_keep_the_former_one_out(app: AppHarness) -> None:
    await transfer(app, ANN, BOB)
    await refuse(app, UNKNOWN_GUILD, "erase_my_former_guild")
    await app.call("ban_user_from_guild", BOB, guild_id=GUILD, user_id=ANN)
    await app.call("delete_channel", BOB, channel_id=TEXT)
    action = (await app.call("list_moderator_actions", BOB, guild_id=GUILD))["actions"][0]
    app.take_events()
    params = {"guild_id": GUILD, "action_id": int(action["id"])}
    await app.expect_error(TRANSFER_REVERSIBLE, "erase_moderator_action", BOB, **params)
    await transfer(app, BOB, CAT)
    await prove(app, "delete_guild", CAT)
    await refuse(app, TRANSFER_REVERSIBLE, "erase_my_former_guild", CAT)
    await prove(app, "restore_my_former_guild")
    assert await owner(app) == ANN
    assert await app.call("list_guild_bans", ANN, guild_id=GUILD) == []
    assert [await former(app, user_id) for user_id in (ANN, BOB, CAT)] == [[], [], []]
    with pytest.raises(ApiError):  # Bob's request passed its check before Ann's was done.
        await app.call("reinstate_owner", SERVER, guild_id=GUILD, user_id=BOB)


async def test_a_later_owner_leaves_the_earlier_claim(app: AppHarness) -> None:
    await transfer(app, ANN, BOB)
    await transfer(app, BOB, CAT)
    await prove(app, "restore_my_former_guild", BOB)
    assert (await owner(app), await former(app)) == (BOB, ["transferred"])


@pytest.mark.parametrize("end", ["time", "return", "operator"])
async def test_a_transfer_becomes_final(app: AppHarness, end: str) -> None:
    await transfer(app, ANN, BOB)
    if end == "time":
        await pass_time(app, app.leader.settings.keep_deleted_s + 1)
    elif end == "return":
        await transfer(app, BOB, ANN)
    else:
        await app.call("transfer_guild", ROOT, {"guild": "Den", "user": str(CAT)})
    assert await app.leader.metadata.list_owner_actions() == []


async def test_a_guild_that_comes_back_keeps_its_roles(app: AppHarness) -> None:
    await create_application(app)
    await add_bot(app, ANN, P.KICK_MEMBERS)
    await app.call("add_guild_member_role", ANN, guild_id=GUILD, user_id=ANN, role_id=MODS)
    reads = "list_guild_roles", "list_guild_members"
    before = [await app.call(name, ANN, guild_id=GUILD) for name in reads]
    assert any(role["managed"] for role in before[0])
    await transfer(app, ANN, BOB)
    await prove(app, "delete_guild", BOB)
    for _ in range(2):  # The first response may be lost.
        await prove(app, "restore_my_former_guild")
    assert [await app.call(name, ANN, guild_id=GUILD) for name in reads] == before


async def test_a_late_erasure_leaves_a_restored_guild_alone(app: AppHarness) -> None:
    await transfer(app, ANN, BOB)
    await app.call("start_erasing_guild", SERVER, guild_id=GUILD)
    assert await former(app) == ["transferred"]
    await pass_time(app, app.leader.settings.keep_deleted_s + 1)
    assert await app.leader.metadata.list_owner_actions() == []


@pytest.mark.parametrize("name", ["announce_guild", "reinstate_owner"])
async def test_only_the_server_takes_the_steps_of_a_restore(app: AppHarness, name: str) -> None:
    await app.expect_error(UNAUTHORIZED, name, BOB, guild_id=GUILD, user_id=BOB)
