"""Channels: categories with their synced channels, and valid names and topics."""

from typing import Any

import pytest
from msgspec.structs import replace

from hearth.core.errors import ApiError
from hearth.core.guilds.channels import Channel, ChannelCreateForm, ChannelType, topic_problems
from hearth.core.permissions import P
from hearth.core.serialization import decode
from tests.support.actions.app import ANN, BOB, GUILD, MODS, TEXT, AppHarness

HIDE = {"id": str(GUILD), "type": 0, "deny": str(P.VIEW_CHANNEL)}
SHOW_MODS = {"id": str(MODS), "type": 0, "allow": str(P.VIEW_CHANNEL)}
SILENCE = {"id": str(GUILD), "type": 0, "deny": str(P.SEND_MESSAGES)}


async def make(app: AppHarness, name: str, **body: Any) -> int:
    form = {"name": name, **body}
    created = await app.call("create_guild_channel", ANN, form, guild_id=GUILD)
    return int(created["id"])


async def patch(app: AppHarness, category: int, *overwrites: dict[str, Any]) -> None:
    body = {"permission_overwrites": overwrites}
    await app.call("update_channel", ANN, body, channel_id=category)


async def put(app: AppHarness, category: int, overwrite: dict[str, Any]) -> None:
    body = {name: value for name, value in overwrite.items() if name != "id"}
    target = int(overwrite["id"])
    name = "set_channel_permission_overwrite"
    await app.call(name, ANN, body, channel_id=category, overwrite_id=target)


async def delete(app: AppHarness, category: int, target: int) -> None:
    name = "delete_channel_permission_overwrite"
    await app.call(name, ANN, channel_id=category, overwrite_id=target)


class Category:
    """A category with synced channels, one with other overwrites, and one outside."""

    def __init__(self, app: AppHarness) -> None:
        self.app = app

    async def build(self, *overwrites: dict[str, Any]) -> None:
        """Create the channels. Synced channels get the overwrites of the category."""
        extra = {"permission_overwrites": overwrites}
        self.id = await make(self.app, "staff", type=ChannelType.GUILD_CATEGORY, **extra)
        inside = {"parent_id": str(self.id)}
        self.text = await make(self.app, "text", **inside)
        # The order of overwrites does not matter.
        backwards = {"permission_overwrites": overwrites[::-1]}
        self.voice = await make(
            self.app, "voice", type=ChannelType.GUILD_VOICE, **inside, **backwards
        )
        self.other = await make(self.app, "other", **inside, permission_overwrites=[SILENCE])
        self.outside = await make(self.app, "outside", **extra)
        self.app.commits.clear()

    async def channels(self) -> dict[int, Channel]:
        """Return the channels of the guild."""
        return (await self.app.snapshot()).channels


@pytest.mark.parametrize("way", ["patch", "put", "delete"])
async def test_a_change_of_a_category_changes_its_synced_channels(
    app: AppHarness, way: str
) -> None:
    created = Category(app)
    await created.build(HIDE, SHOW_MODS)
    before = await created.channels()
    match way:
        case "patch":
            await patch(app, created.id, HIDE)
        case "put":
            await put(app, created.id, {**HIDE, "deny": "0"})
        case _:
            await delete(app, created.id, GUILD)
    after = await created.channels()
    wanted = frozenset(after[created.id].overwrites)
    assert wanted != frozenset(before[created.id].overwrites)
    for synced in (created.text, created.voice):
        assert frozenset(after[synced].overwrites) == wanted
    for kept in (created.other, created.outside):
        assert after[kept] == before[kept]
    (commit,) = [commit for commit in app.commits if commit.save]
    changed = {created.id, created.text, created.voice}
    assert {item.id for item in commit.save if isinstance(item, Channel)} == changed
    assert [event.name for event in commit.events].count("CHANNEL_UPDATE") == len(changed)
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    newest = log["audit_log_entries"][: len(changed)]
    assert {int(item["target_id"]) for item in newest} == changed
    assert len({item["action_type"] for item in newest}) == 1


async def test_a_category_made_private_hides_its_channels(app: AppHarness) -> None:
    created = Category(app)
    await created.build()
    result = await app.call("list_guild_channels", BOB, guild_id=GUILD)
    assert {created.id, created.text, created.voice} <= {int(item["id"]) for item in result}
    await put(app, created.id, HIDE)
    result = await app.call("list_guild_channels", BOB, guild_id=GUILD)
    ids = {int(item["id"]) for item in result}
    assert ids.isdisjoint({created.id, created.text, created.voice})
    assert {created.other, created.outside} <= ids


async def test_empty_overwrites_do_not_count(app: AppHarness) -> None:
    created = Category(app)
    await created.build()
    # A client that resets a permission can leave an overwrite without effect behind.
    nothing = {**HIDE, "deny": "0"}
    await put(app, created.text, nothing)
    await put(app, created.id, {**nothing, "id": str(MODS)})
    await put(app, created.id, HIDE)
    result = await app.call("list_guild_channels", BOB, guild_id=GUILD)
    assert {int(item["id"]) for item in result}.isdisjoint(
        {created.id, created.text, created.voice}
    )


async def test_a_new_name_of_a_category_changes_no_other_channel(app: AppHarness) -> None:
    created = Category(app)
    await created.build(HIDE)
    await app.call("update_channel", ANN, {"name": "crew"}, channel_id=created.id)
    (commit,) = [commit for commit in app.commits if commit.save]
    assert [item.id for item in commit.save if isinstance(item, Channel)] == [created.id]


async def test_changing_a_text_channel_changes_no_other_channel(app: AppHarness) -> None:
    created = Category(app)
    await created.build()
    await put(app, created.text, HIDE)
    after = await created.channels()
    assert after[created.text].overwrites
    assert not after[created.id].overwrites
    assert not after[created.voice].overwrites


# Names and topics of channels


@pytest.mark.parametrize(
    ("kind", "kept"),
    [
        (ChannelType.GUILD_TEXT, "general-chat"),
        (ChannelType.GUILD_ANNOUNCEMENT, "general-chat"),
        (ChannelType.GUILD_VOICE, "General Chat"),
        (ChannelType.GUILD_STAGE_VOICE, "General Chat"),
        (ChannelType.GUILD_CATEGORY, "General Chat"),
    ],
)
async def test_channel_names_are_normalized_by_channel_type(
    app: AppHarness, kind: int, kept: str
) -> None:
    created = await make(app, "General  Chat", type=kind)
    assert (await app.snapshot()).channels[created].name == kept
    changed = await app.call("update_channel", ANN, {"name": "New Name"}, channel_id=created)
    assert changed["name"] == ("new-name" if kept == "general-chat" else "New Name")


async def test_a_channel_keeps_its_old_name_until_a_rename(app: AppHarness) -> None:
    channel = (await app.snapshot()).channels[TEXT]
    old = replace(channel, name="Old Name")
    async with (await app.leader.load_aggregate(GUILD)).call_state.lock:
        await app.leader.commit(await app.leader.load_aggregate(GUILD), save=[old])
    same = {"name": "Old Name", "topic": "new"}
    assert (await app.call("update_channel", ANN, same, channel_id=TEXT))["name"] == "Old Name"
    body = {"name": "Old Names"}
    assert (await app.call("update_channel", ANN, body, channel_id=TEXT))["name"] == "old-names"


async def test_topics_of_text_channels_have_up_to_1024_characters(app: AppHarness) -> None:
    created = await make(app, "a", topic="x" * 1024)
    await app.call("update_channel", ANN, {"topic": "y" * 1024}, channel_id=created)
    body = {"topic": "y" * 1025}
    with pytest.raises(ApiError) as caught:
        await app.call("update_channel", ANN, body, channel_id=created)
    assert list(caught.value.extra["errors"]) == ["topic"]


@pytest.mark.parametrize("kind", ChannelType)
def test_forum_and_media_channels_have_longer_topics(kind: ChannelType) -> None:
    forum = kind in (ChannelType.GUILD_FORUM, ChannelType.GUILD_MEDIA)
    assert bool(list(topic_problems(kind, "x" * 4096))) != forum
    assert not list(topic_problems(kind, "x" * 1024))
    with pytest.raises(ApiError):
        decode(ChannelCreateForm, b'{"name": "a", "type": 15, "topic": "%b"}' % (b"x" * 4097))
