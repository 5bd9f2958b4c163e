"""Templates of guilds."""

from typing import Any

from hearth.core.errors import HAS_TEMPLATE, UNKNOWN_GUILD_TEMPLATE
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness


async def channel(app: AppHarness, **body: Any) -> str:
    return (await app.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"]


async def test_a_new_guild_equals_the_source_of_its_template(app: AppHarness) -> None:
    colors = {"name": "Guests", "colors": {"primary_color": 5, "secondary_color": 6}}
    await app.call("create_guild_role", ANN, colors, guild_id=GUILD)
    parent = await channel(app, name="Hall", type=4)
    own = [{"id": BOB, "type": 1, "deny": P.SPEAK}]
    await channel(app, name="Stage", type=13, parent_id=parent, permission_overwrites=own)
    await channel(app, name="news", type=5, topic="Read this", link_previews=False)
    await channel(app, name="Vault", type=2, voice_encryption="required")
    tags = [{"name": "bug", "emoji_name": "🐛"}, {"name": "done", "moderated": True}]
    forum = {"available_tags": tags, "default_reaction_emoji": {"emoji_name": "👍"}}
    posts = await channel(app, name="pics", type=16, default_sort_order=1, questions=True, **forum)
    await app.call("update_channel", ANN, {"flags": 16}, channel_id=int(posts))
    await app.call("update_guild", ANN, {"system_channel_id": TEXT}, guild_id=GUILD)
    created = await app.call("create_guild_template", ANN, {"name": "Club"}, guild_id=GUILD)
    source = created["serialized_source_guild"]
    assert [role["name"] for role in source["roles"]] == ["@everyone", "Guests", "mods"]
    channels = {channel["name"]: channel for channel in source["channels"]}
    assert [overwrite["id"] for overwrite in channels["hidden"]["permission_overwrites"]] == [
        "0",
        "2",
    ]
    assert channels["Vault"]["voice_encryption"] == "required"
    assert (channels["Stage"]["type"], channels["Stage"]["permission_overwrites"]) == (2, [])
    assert [tag["name"] for tag in channels["pics"]["available_tags"]] == ["bug", "done"]
    assert (channels["pics"]["exact_type"], channels["pics"]["flags"]) == (16, 16)
    assert channels["pics"]["questions"]
    guild = await app.call("create_guild_from_template", ANN, {"name": "Den"}, code=created["code"])
    assert guild["owner_id"] == str(ANN)
    again = await app.call("create_guild_template", ANN, {"name": "x"}, guild_id=int(guild["id"]))
    assert again["serialized_source_guild"] == source
    result = await app.call("get_guild_template", CAT, code=created["code"])
    assert (result["usage_count"], result["is_dirty"]) == (1, None)
    app.take_events()
    foreign = {"guild_id": int(guild["id"]), "code": created["code"]}
    await app.expect_error(UNKNOWN_GUILD_TEMPLATE, "delete_guild_template", ANN, **foreign)


async def test_a_template_is_synced_changed_and_deleted(app: AppHarness) -> None:
    created = await app.call("create_guild_template", ANN, {"name": "Club"}, guild_id=GUILD)
    at = {"guild_id": GUILD, "code": created["code"]}
    await app.expect_error(
        HAS_TEMPLATE, "create_guild_template", ANN, {"name": "x"}, guild_id=GUILD
    )
    await channel(app, name="more")
    changed = await app.call("update_guild_template", ANN, {"description": "For clubs"}, **at)
    assert (created["is_dirty"], changed["is_dirty"], changed["name"]) == (False, True, "Club")
    synced = await app.call("sync_guild_template", ANN, **at)
    assert (synced["is_dirty"], synced["description"]) == (False, "For clubs")
    assert await app.call("list_guild_templates", ANN, guild_id=GUILD) == [synced]
    await app.call("delete_guild_template", ANN, **at)
    app.take_events()
    await app.expect_error(UNKNOWN_GUILD_TEMPLATE, "get_guild_template", ANN, code=created["code"])


async def test_a_template_reveals_no_channel_to_its_creator(app: AppHarness) -> None:
    secret = [{"id": GUILD, "deny": P.VIEW_CHANNEL}]
    parent = await channel(app, name="Secret", type=4, permission_overwrites=secret)
    await channel(app, name="open", parent_id=parent, permission_overwrites=[{"id": GUILD}])
    rights = {"permissions": P.MANAGE_GUILD}
    await app.call("update_guild_role", ANN, rights, guild_id=GUILD, role_id=MODS)
    created = await app.call("create_guild_template", CAT, {"name": "Club"}, guild_id=GUILD)
    channels = created["serialized_source_guild"]["channels"]
    assert {channel["name"]: channel["parent_id"] for channel in channels} == dict.fromkeys(
        ("text", "open")
    )
    synced = await app.call("sync_guild_template", CAT, guild_id=GUILD, code=created["code"])
    assert await app.call("list_guild_templates", CAT, guild_id=GUILD) == [synced]
    stored = await app.call("get_guild_template", ANN, code=created["code"])
    assert names(stored) == {"text", "hidden", "open"}


def names(template: Any) -> set[str]:
    return {channel["name"] for channel in template["serialized_source_guild"]["channels"]}


async def test_only_administrators_get_the_private_channels(app: AppHarness) -> None:
    secret = {"type": 0, "deny": str(P.VIEW_CHANNEL)}
    later = int(await channel(app, name="later"))
    gone = int(await channel(app, name="gone", permission_overwrites=[{"id": GUILD, **secret}]))
    await channel(app, name="text", topic="4711", permission_overwrites=[{"id": GUILD, **secret}])
    await app.call("update_guild", ANN, {"system_channel_id": gone}, guild_id=GUILD)
    code = (await app.call("create_guild_template", ANN, {"name": "Club"}, guild_id=GUILD))["code"]
    await app.call("delete_channel", ANN, channel_id=gone)
    await app.call(
        "set_channel_permission_overwrite", ANN, secret, channel_id=later, overwrite_id=GUILD
    )
    everything = await app.call("get_guild_template", ANN, code=code)
    assert names(everything) == {"text", "hidden", "later", "gone"}
    for who in (BOB, CAT, 0):
        public = await app.call("get_guild_template", who, code=code)
        assert names(public) == {"text"}
        assert "'4711'" not in str(public)
    guild = await app.call("create_guild_from_template", BOB, {"name": "Den"}, code=code)
    copied = await app.call("list_guild_channels", BOB, guild_id=int(guild["id"]))
    assert [(each["name"], each["topic"]) for each in copied] == [("text", None)]


async def test_only_the_everyone_role_decides_which_channels_are_public(app: AppHarness) -> None:
    view = str(P.VIEW_CHANNEL)
    await channel(app, name="open", permission_overwrites=[{"id": MODS, "type": 0, "deny": view}])
    code = (await app.call("create_guild_template", ANN, {"name": "Club"}, guild_id=GUILD))["code"]
    await app.call("delete_channel", ANN, channel_id=HIDDEN)
    assert names(await app.call("get_guild_template", BOB, code=code)) == {"text", "open"}
