"""Lifting what a restore has kept gives back exactly what the backup allowed."""

import sqlite3
from contextlib import closing

import pytest
from msgspec.structs import replace

from hearth.actions.operator import kept_restrictions
from hearth.actions.operator.kept_restrictions import (
    RestrictionDecision,
    RestrictionQuery,
    decide_kept_restrictions,
    list_kept_restrictions,
)
from hearth.core.backups.restrictions import KINDS, KeptRestriction
from hearth.core.bots.commands.models import CommandOverwrite, CommandPermissions
from hearth.core.community.models import WelcomeSettings
from hearth.core.community.role_menus.models import RoleMenu
from hearth.core.errors import UNAUTHORIZED
from hearth.core.guilds.ownership import OwnerAction
from hearth.core.oauth.integrations import Integration
from hearth.core.operations import OPERATIONS, OPERATOR
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from hearth.core.users.auth.models import Account
from hearth.runtime.dispatch import dispatch, dispatch_operation
from hearth.store.backups.carry_over import readonly_uri
from hearth.store.backups.restrictions import keep_restrictions
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT

IN_GUILD = {"guild_id": GUILD}
ON_BOB = {"guild_id": GUILD, "user_id": BOB}
ON_CAT = {"guild_id": GUILD, "user_id": CAT}

ACCESS_TABLES = """
    guilds roles members channels bans thread_members integrations webhooks role_menus welcomes
    command_permissions accounts
"""


async def copy_data(app, path):
    path.write_bytes(await app.leader.metadata._database.read(lambda c: c._raw.serialize()))


def read_access(path):
    with closing(sqlite3.connect(path)) as sql:
        rows = {name: {*sql.execute(f"SELECT * FROM {name}")} for name in ACCESS_TABLES.split()}
        rows["thread_members"] = {row[:2] for row in rows["thread_members"]}
        rows["rules"] = {*sql.execute("SELECT id, keywords FROM automod_rules WHERE enabled")}
        return rows


async def restore(app, folder):
    """Restore `backup`. The running data has the same restrictions, so it only needs the list."""
    await copy_data(app, folder / "newer")
    (folder / "restored").write_bytes((folder / "backup").read_bytes())
    keep_restrictions(folder / "restored", readonly_uri(folder / "newer"), bytes(32))
    assert read_access(folder / "restored") == read_access(folder / "newer")
    with closing(sqlite3.connect(folder / "restored")) as sql:
        sql.row_factory = sqlite3.Row
        rows = [KeptRestriction(**row) for row in sql.execute("SELECT * FROM kept_restrictions")]
    await app.coordinator.write(rows)
    return rows


async def operate(app, name, /, **fields):
    operation = OPERATIONS[name]
    reply = await dispatch_operation(app.entry, operation, OPERATOR, {}, operation.body(**fields))
    return reply.value


async def decide(app, *, lift=True, **selector):
    decision = RestrictionDecision(lift=lift, **selector)
    return await dispatch(app.entry, decide_kept_restrictions, OPERATOR, {}, decision)


async def listed(app, **query):
    return await dispatch(
        app.entry, list_kept_restrictions, OPERATOR, {}, RestrictionQuery(**query)
    )


async def set_overwrite(app, channel_id, id, *, allow=0, deny=0):
    body = {"type": int(id in (BOB, CAT)), "allow": str(int(allow)), "deny": str(int(deny))}
    await app.call(
        "set_channel_permission_overwrite", ANN, body, channel_id=channel_id, overwrite_id=id
    )


async def commit(app, *, save=(), delete=()):
    aggregate = await app.leader.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        await app.leader.commit(aggregate, save=save, delete=delete)


async def private_thread(app):
    body = {"name": "plans", "type": 12}
    thread_id = int((await app.call("create_thread", ANN, body, channel_id=TEXT))["id"])
    await app.call("add_thread_member", ANN, channel_id=thread_id, user_id=CAT)
    return thread_id


async def add_bot(app):
    bot_id = int((await operate(app, "create_bot", username="helper", owner="ann")).user_id)
    application = await app.leader.metadata.bot_application(bot_id)
    await operate(app, "add_member", guild=str(GUILD), user=str(bot_id), permissions=2)
    return application


# Each scene prepares the backup, yields, and then restricts somebody.


async def ban(app):
    await private_thread(app)
    await app.call("update_guild_member", ANN, {"nick": "Kitty"}, **ON_CAT)
    await set_overwrite(app, HIDDEN, CAT, allow=P.VIEW_CHANNEL)
    yield
    await app.call("ban_user_from_guild", ANN, **ON_CAT)


async def kick(app):
    application = await add_bot(app)
    yield
    await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=application.bot_id)


async def departure(app):
    yield
    await app.call("leave_guild", BOB, **IN_GUILD)


async def owner(app):
    yield
    await commit(app, save=[replace((await app.snapshot()).guild, owner_id=BOB)])


async def suspension(app):
    await app.leader_of(BOB).save([Account(user_id=BOB)])
    yield
    await operate(app, "suspend_user", user="bob")


async def operator(app):
    await operate(app, "add_operator", user="bob")
    yield
    await operate(app, "remove_operator", user="bob")


async def sanction(app):
    yield
    member = (await app.snapshot()).members[BOB]
    await commit(app, save=[replace(member, communication_disabled_until_ms=1 << 45, mute=True)])


async def member_roles(app):
    yield
    await app.call("delete_guild_member_role", ANN, role_id=MODS, **ON_CAT)


async def role(app):
    yield
    await app.call("update_guild_role", ANN, {"permissions": "0"}, role_id=MODS, **IN_GUILD)


async def role_order(app):
    role_id = int((await app.call("create_guild_role", ANN, **IN_GUILD))["id"])
    yield
    roles = (await app.snapshot()).roles
    new, mods = roles[role_id], roles[MODS]
    swapped = [replace(new, position=mods.position), replace(mods, position=new.position)]
    await commit(app, save=swapped)


async def channel(app):
    thread_id = await private_thread(app)
    yield
    await set_overwrite(app, TEXT, BOB, deny=P.VIEW_CHANNEL)
    await app.call("update_channel", ANN, {"locked": True}, channel_id=thread_id)


async def thread_member(app):
    thread_id = await private_thread(app)
    yield
    await app.call("delete_thread_member", ANN, channel_id=thread_id, user_id=CAT)


async def community(app):
    yield
    await app.call("update_guild", ANN, {"verification_level": 3}, **IN_GUILD)


async def onboarding(app):
    await app.leader.write([WelcomeSettings(guild_id=GUILD, onboarding_enabled=True)])
    yield
    await app.leader.write([WelcomeSettings(guild_id=GUILD)])


async def role_menu(app):
    fields = {"guild_id": GUILD, "channel_id": TEXT, "author_id": ANN, "has_buttons": True}
    menus = [RoleMenu(id=id, single_select=False, options=(), **fields) for id in (1, 2)]
    await commit(app, save=menus)
    yield
    await commit(app, save=[replace(menus[0], single_select=True)], delete=[menus[1]])


async def automod(app):
    body = {"name": "words", "event_type": 1, "trigger_type": 1, "enabled": True}
    body |= {"actions": [{"type": 1}], "trigger_metadata": {"keyword_filter": ["a"]}}
    rule = await app.call("create_auto_moderation_rule", ANN, body, **IN_GUILD)
    yield
    change = {"trigger_metadata": {"keyword_filter": ["a", "b"]}}
    await app.call("update_auto_moderation_rule", ANN, change, rule_id=int(rule["id"]), **IN_GUILD)
    await app.call("create_auto_moderation_rule", ANN, body, **IN_GUILD)


async def command(app):
    id = (await add_bot(app)).id
    yield
    denial = CommandOverwrite(id=GUILD, type=1, permission=False)
    row = CommandPermissions(
        guild_id=GUILD, id=id, application_id=id, command_id=None, overwrites=(denial,)
    )
    await app.leader.write([row])


async def integration(app):
    bot = await add_bot(app)
    row = Integration(guild_id=GUILD, application_id=bot.id, bot_id=bot.bot_id, user_id=ANN)
    await commit(app, save=[row])
    yield
    await commit(app, delete=[row])


async def webhook(app):
    created = await app.call("create_webhook", ANN, {"name": "CI"}, channel_id=TEXT)
    yield
    await app.call("delete_webhook", ANN, webhook_id=int(created["id"]))


SCENES = [
    *(ban, kick, departure, owner, suspension, operator, sanction, member_roles, role, role_order),
    *(channel, thread_member, community, onboarding, role_menu, automod, command, integration),
    webhook,
]


async def play(app, folder, *scenes):
    steps = [scene(app) for scene in scenes]
    for step in steps:
        await anext(step)
    await copy_data(app, folder / "backup")
    for step in steps:
        await anext(step, None)
    return await restore(app, folder)


def test_every_kind_has_a_scene():
    # The console's settings need a server, so an integration test lifts one.
    assert {scene.__name__ for scene in SCENES} | {"setting"} == KINDS.keys()


@pytest.mark.parametrize("scene", SCENES)
async def test_lifting_gives_back_what_the_backup_had(app, tmp_path, scene):
    rows = await play(app, tmp_path, scene)
    assert (await listed(app)).counts == {scene.__name__: len(rows)}
    for _ in range(2):  # A crash can leave a lifted restriction on the list.
        await app.coordinator.write(rows)
        await decide(app)
        await copy_data(app, tmp_path / "lifted")
        assert read_access(tmp_path / "lifted") == read_access(tmp_path / "backup")
        assert (await listed(app)).restrictions == []


async def test_each_is_named_and_decided_alone(app, tmp_path):
    await play(app, tmp_path, ban, departure, role)
    first, second, third = (await listed(app, guild="Den")).restrictions
    assert [each.subject for each in (first, second, third)] == [
        "cat in Den",
        "bob in Den",
        "mods in Den",
    ]
    assert (await listed(app, after=int(first.id), limit=1)).restrictions == [second]
    await decide(app, id=int(first.id))
    assert "cat" not in (await list_alerts(app))[0].text
    await decide(app, kind="departure", lift=False)
    assert (await app.snapshot()).members.keys() == {ANN, CAT}
    assert (await listed(app)).restrictions == [third]
    await decide(app, lift=False)
    assert await list_alerts(app) == []


async def list_alerts(app):
    return (
        await dispatch_operation(app.entry, OPERATIONS["list_alerts"], OPERATOR, {})
    ).value.alerts


async def test_many_take_several_calls(app, tmp_path, monkeypatch):
    monkeypatch.setattr(kept_restrictions, "MAX_DECISIONS", 1)
    await play(app, tmp_path, ban, departure)
    assert [(await decide(app)).remaining for _ in range(2)] == [1, 0]


async def test_a_later_ban_stays(app, tmp_path):
    await play(app, tmp_path, ban, departure)
    await app.call("unban_user_from_guild", ANN, **ON_CAT)
    for params in (ON_CAT, ON_BOB):
        await app.call("ban_user_from_guild", ANN, **params)
    assert (await decide(app)).outdated == 2
    assert (await app.snapshot()).members.keys() == {ANN}


async def test_a_later_change_stays(app, tmp_path):
    await play(app, tmp_path, channel, sanction, role)
    await set_overwrite(app, TEXT, CAT, deny=P.SEND_MESSAGES)
    await app.call("update_guild_role", ANN, {"permissions": "2"}, role_id=MODS, **IN_GUILD)
    until_ms = app.leader.wall_ms() + 60_000
    timeout = {"communication_disabled_until": timestamp(until_ms)}
    await app.call("update_guild_member", ANN, timeout, **ON_BOB)
    await decide(app)
    snapshot = await app.snapshot()
    assert [each.id for each in snapshot.channels[TEXT].overwrites] == [CAT]
    assert snapshot.roles[MODS].permissions == 2
    assert snapshot.members[BOB].communication_disabled_until_ms == until_ms
    assert not snapshot.members[BOB].mute


async def test_a_former_owner_who_is_out_gets_nothing(app, tmp_path):
    await play(app, tmp_path, owner)
    await app.call("ban_user_from_guild", BOB, guild_id=GUILD, user_id=ANN)
    assert (await decide(app)).outdated == 1
    assert (await app.snapshot()).guild.owner_id == BOB


async def test_a_returned_community_cannot_be_taken_back(app, tmp_path):
    await play(app, tmp_path, owner)
    transfer = OwnerAction(id=1, guild_id=GUILD, user_id=CAT, at_ms=1, is_deletion=False)
    await app.leader.write([transfer])
    await decide(app)
    assert await app.leader.metadata.list_owner_actions(GUILD) == []


async def test_a_deleted_account_leaves_the_list(app, tmp_path):
    await play(app, tmp_path, ban)
    await operate(app, "delete_user", user="cat")
    assert (await listed(app)).restrictions == []


async def test_only_the_server_lifts(app):
    body = {"id": 1, "kind": "ban"}
    await app.expect_error(UNAUTHORIZED, "lift_guild_restriction", ANN, body, **IN_GUILD)
