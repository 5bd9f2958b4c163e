"""A guest sees their channel, the people in its call, and its chat since their arrival."""

import re
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest
from msgspec.structs import replace

from hearth.actions.imports.export_writer import write_guild_export
from hearth.actions.notifications.evaluator import NotificationEvaluator
from hearth.actions.notifications.recipients import RecipientCache
from hearth.actions.voice.participants import move_to_afk
from hearth.core.bots.interactions.message_metadata import InteractionRecord
from hearth.core.community.role_menus.models import MenuOption, RoleMenu
from hearth.core.errors import (
    GUESTS_NOT_ALLOWED,
    INVALID_FORM,
    INVALID_STICKER,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    NOT_THE_AUTHOR,
    UNKNOWN_EMOJI,
    UNKNOWN_MEMBER,
    UNKNOWN_MESSAGE,
    ApiError,
)
from hearth.core.guilds.members import IS_GUEST
from hearth.core.guilds.readers import has_other_readers
from hearth.core.messages.events import MessageAck, MessageCreate
from hearth.core.messages.expressions.emojis import Emoji
from hearth.core.messages.expressions.stickers import Sticker
from hearth.core.messages.models import Message
from hearth.core.messages.reactions import ReactionEmoji
from hearth.core.operations import SYSTEM
from hearth.core.operator.exports import ExportProgress
from hearth.core.permissions import GUEST_PERMISSIONS, P, resolve_permissions
from hearth.core.serialization import timestamp
from hearth.net.gateway.arrivals import load_session
from hearth.net.gateway.commands import handle_command
from hearth.net.gateway.member_lists.rows import group_order
from hearth.net.gateway.protocol import GatewayCommand
from hearth.net.gateway.session_record import SavedSession
from hearth.runtime.dispatch import dispatch
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness
from tests.support.actions.crashes import settle
from tests.support.actions.listeners import Listener, open_hub
from tests.support.actions.messages import question


class Call:
    """Cat, who has a role, is in a call with a guest. Everything else is marked "hush"."""

    def __init__(self, app: AppHarness) -> None:
        self.app, self.hub = app, open_hub(app)
        self.voice = self.other = self.old = self.gus = 0
        self.ready: Any = None

    async def begin(self) -> None:
        category = await self.do("create_guild_channel", {"name": "hush", "type": 4})
        grant = {"id": MODS, "type": 0, "allow": P.MUTE_MEMBERS}
        form = {"type": 2, "parent_id": category["id"], "permission_overwrites": [grant]}
        self.voice = int((await self.do("create_guild_channel", {"name": "call", **form}))["id"])
        self.other = int((await self.do("create_guild_channel", {"name": "hush", **form}))["id"])
        await self.do("update_guild", {"description": "hush"})
        await self.do("update_guild_role", {"name": "hush"}, role_id=MODS)
        await self.do("update_guild_member", {"nick": "hush"}, user_id=BOB)
        self.old = await self.say("hush", BOB)
        await self.connect(CAT, self.voice)
        await self.connect(BOB, self.other)
        self.gus = await self.app.add_guest(self.voice, host_id=CAT)
        self.guest = Listener(self.hub, self.gus, is_guest=True)
        self.ready = await self.guest.join(GUILD)
        await self.connect(self.gus, self.voice)
        assert {*self.guest.take_names()} == {"VOICE_STATE_UPDATE", "VOICE_SERVER_UPDATE"}

    async def do(self, name: str, body: Any = None, who: int = ANN, **at: Any) -> Any:
        self.app.clock.seconds += 2
        at = {"guild_id": GUILD, "channel_id": self.voice, **at}
        return await self.app.call(name, who, body, **at)

    async def refusal(self, name: str, body: Any = None, who: int = 0, **at: Any) -> Any:
        with pytest.raises(ApiError) as caught:
            await self.do(name, body, who or self.gus, **at)
        return caught.value.error

    async def say(self, text: str, who: int = CAT, to: int = 0, **at: Any) -> int:
        body = {"content": text, "message_reference": {"message_id": to} if to else None}
        return int((await self.do("create_message", body, who, **at))["id"])

    async def forward(self) -> int:
        reference = {"type": 1, "message_id": self.old, "channel_id": self.voice}
        return int((await self.do("create_message", {"message_reference": reference}))["id"])

    async def connect(self, who: int, channel_id: int | None) -> None:
        body = {"guild_id": GUILD, "channel_id": channel_id}
        await self.do("request_voice_state", body, who, session_id=f"s{who}")

    async def overwrite(self, target_id: int, **bits: int) -> None:
        body = {"type": 0 if target_id in (GUILD, MODS) else 1, **bits}
        await self.do("set_channel_permission_overwrite", body, overwrite_id=target_id)

    async def read(self, **query: int) -> list[Any]:
        page = {key: str(value) for key, value in query.items()}
        return await self.do("list_messages", who=self.gus, query=page)

    async def permissions(self, channel_id: int = 0) -> int:
        snapshot = await self.app.snapshot()
        channel = snapshot.channels.get(channel_id or self.voice)
        return resolve_permissions(
            snapshot, snapshot.members[self.gus], channel, self.app.leader.wall_ms()
        )

    def find_marks(self, data: object) -> list[str]:
        ids = "|".join(map(str, (ANN, BOB, MODS, TEXT, self.other, self.old)))
        return re.findall(f"hush|'(?:ann|bob|{ids})'", str(data))


@pytest.fixture
async def call(app: AppHarness) -> Call:
    created = Call(app)
    await created.begin()
    return created


# What they see


async def test_ready_has_only_the_channel_and_the_call(call: Call) -> None:
    guild = call.ready
    assert call.find_marks(guild) == []
    assert guild["name"] == "Den"
    assert [(each["name"], each["parent_id"]) for each in guild["channels"]] == [("call", None)]
    assert [role["permissions"] for role in guild["roles"]] == [str(GUEST_PERMISSIONS)]
    own, cat = guild["members"]
    assert (own["flags"], own["user"]["guest"]) == (IS_GUEST, True)
    assert (cat["user"]["username"], cat["joined_at"]) == ("cat", own["joined_at"])
    assert [state["user_id"] for state in guild["voice_states"]] == [str(CAT)]


async def test_people_show_only_while_they_are_in_the_call(call: Call) -> None:
    await call.connect(ANN, call.other)
    await call.do("update_guild_member", {"nick": "Away", "roles": [MODS]}, user_id=BOB)
    assert call.guest.take() == []
    await call.connect(BOB, call.voice)
    await call.do("update_guild_member", {"nick": "Here"}, user_id=BOB)
    await call.connect(BOB, call.other)
    await call.connect(BOB, None)
    (_, came), (_, renamed), (_, left) = call.guest.take()
    assert (came["member"]["nick"], came["member"]["roles"]) == ("Away", [])
    assert (renamed["nick"], renamed["roles"]) == ("Here", [])
    assert (left["user_id"], left["channel_id"]) == (str(BOB), None)


async def test_a_guest_chats(call: Call) -> None:
    asked = await call.say("Can you hear me?", call.gus)
    await call.do("trigger_typing_indicator", who=CAT)
    answer = await call.say("Yes", to=asked)
    at = {"message_id": answer, "emoji_name": "👍"}
    for who in CAT, call.gus:
        await call.do("add_my_message_reaction", who=who, **at)
    assert len(await call.do("list_message_reactions_by_emoji", who=call.gus, **at)) == 2
    await call.do("delete_my_message_reaction", who=call.gus, **at)
    await call.do("update_message", {"content": "Hello?"}, call.gus, message_id=asked)
    assert (await call.read())[0]["referenced_message"]["content"] == "Hello?"
    await call.do("delete_message", who=call.gus, message_id=asked)
    events = call.guest.take()
    assert call.find_marks(events) == []
    assert " ".join(name.removeprefix("MESSAGE_") for name, _ in events) == (
        "CREATE TYPING_START CREATE REACTION_ADD REACTION_ADD REACTION_REMOVE UPDATE DELETE"
    )


async def test_new_messages_bring_nothing_older_and_nothing_from_elsewhere(call: Call) -> None:
    await call.say("hush", BOB, channel_id=TEXT)
    await call.do("trigger_typing_indicator", who=BOB, channel_id=TEXT)
    await call.do("update_message", {"content": "hush!"}, BOB, message_id=call.old)
    await call.do("add_my_message_reaction", message_id=call.old, emoji_name="👍")
    await call.do("create_pin", message_id=call.old)
    forward = await call.forward()
    assert call.guest.take() == []
    replies = [await call.say("Right", to=id) for id in (call.old, forward)]
    await call.do("update_guild_role", {"mentionable": True}, role_id=MODS)
    await call.say(f"Ask <@{BOB}> or <@&{MODS}>", to=replies[0])
    pages = [await call.read(), await call.read(after=0), await call.read(around=call.old)]
    assert [*map(len, pages)] == [3, 3, 3]
    assert await call.read(before=replies[0]) == []
    assert await call.refusal("get_message", message_id=forward) is UNKNOWN_MESSAGE
    assert await call.refusal("create_message", reply_to(forward)) is INVALID_FORM
    await call.do("bulk_delete_messages", {"messages": [call.old, replies[0]]})
    events = call.guest.take()
    assert len(events) == 4
    assert call.find_marks([pages, events]) == []


async def test_a_bots_response_does_not_name_its_target(call: Call) -> None:
    command = InteractionRecord(id=1, type=2, user_id=CAT, command_type=2, target_id=BOB)
    submission = InteractionRecord(id=2, type=5, user_id=CAT, trigger=command, original_id=call.old)
    for record in command, submission:
        response = Message(
            id=call.app.leader.make_id(),
            channel_id=call.voice,
            author_id=CAT,
            type=0,
            content="Done",
            interaction=record,
        )
        call.hub.guilds[GUILD].guests[call.guest.session].route(MessageCreate(response))
    events = call.guest.take()
    assert len(events) == 2
    assert call.find_marks(events) == []


async def test_a_poll_shows_its_final_counts_and_no_voter(call: Call) -> None:
    body = {"poll": question(allow_multiselect=True)}
    poll = int((await call.do("create_message", body, CAT))["id"])
    await call.do("create_poll_vote", {"answer_ids": [1, 2]}, BOB, message_id=poll)
    await call.do("poll_expire", who=CAT, message_id=poll)
    events = call.guest.take()
    assert [name for name, _ in events] == ["MESSAGE_CREATE", "MESSAGE_UPDATE"]
    assert events[1][1]["poll"]["results"]["voter_count"] == 1
    assert call.find_marks([events, await call.read()]) == []
    assert await call.refusal("create_message", body) is MISSING_PERMISSIONS


def reply_to(message_id: int, **more: int) -> dict[str, Any]:
    return {"content": "Hi", "message_reference": {"message_id": message_id, **more}}


async def test_pages_stay_full_around_hidden_messages(call: Call) -> None:
    ids: list[int] = []
    for _ in range(3):
        ids.append(await call.say("Hi"))
        await call.forward()
    assert [int(each["id"]) for each in await call.read(limit=2)] == [ids[2], ids[1]]
    assert [int(each["id"]) for each in await call.read(limit=2, after=0)] == [ids[1], ids[0]]


async def test_older_messages_do_not_exist_for_a_guest(call: Call) -> None:
    reactions = "add_my_message_reaction", "delete_my_message_reaction"
    reads = "get_message", "list_message_reactions_by_emoji"
    for name in (*reactions, *reads, "update_message", "delete_message"):
        assert await call.refusal(name, message_id=call.old, emoji_name="👍") is UNKNOWN_MESSAGE
    assert await call.refusal("create_message", reply_to(call.old)) is INVALID_FORM
    forward = {"message_reference": {"type": 1, "message_id": call.old}}
    assert await call.refusal("create_message", forward) is MISSING_ACCESS


async def test_other_channels_are_closed(call: Call) -> None:
    for name in "list_messages", "create_message", "trigger_typing_indicator":
        assert await call.refusal(name, {"content": "Hi"}, channel_id=TEXT) is MISSING_ACCESS
    move = {"guild_id": GUILD, "channel_id": call.other}
    assert await call.refusal("request_voice_state", move, session_id="s") is MISSING_ACCESS
    move = {"channel_id": call.other}
    refusal = await call.refusal("update_guild_member", move, ANN, user_id=call.gus)
    assert refusal is MISSING_PERMISSIONS


async def test_a_guest_mentions_only_people_in_the_call(call: Call) -> None:
    await call.do("update_guild_role", {"mentionable": True}, role_id=MODS)
    sent = await call.say(f"<@{CAT}> <@{BOB}> <@&{MODS}> @everyone", call.gus)
    message = await call.do("get_message", message_id=sent)
    assert [user["username"] for user in message["mentions"]] == ["cat"]
    assert (message["mention_roles"], message["mention_everyone"]) == ([], False)


async def test_an_id_does_not_reveal_an_emoji_or_a_sticker(call: Call) -> None:
    leader = call.app.leader
    aggregate = await leader.load_aggregate(GUILD)
    emoji = Emoji(id=leader.make_id(), guild_id=GUILD, name="hush")
    sticker = Sticker(id=leader.make_id(), guild_id=GUILD, name="hush", tags="", format_type=1)
    async with aggregate.call_state.lock:
        await leader.commit(aggregate, save=[emoji, sticker])
    at = {"message_id": await call.say("Hi"), "emoji_name": f"xx:{emoji.id}"}
    assert await call.refusal("add_my_message_reaction", **at) is UNKNOWN_EMOJI
    assert await call.refusal("create_message", {"sticker_ids": [sticker.id]}) is INVALID_STICKER


async def test_events_for_the_user_are_closed_too(call: Call) -> None:
    call.hub.router.send_to_user(MessageAck(call.gus, call.voice, 1), None)
    assert call.guest.take() == []


async def test_gateway_commands_are_ignored(call: Call) -> None:
    members = b'{"guild_id": "%d", "query": "", "limit": 0}' % GUILD
    for op, d in (8, members), (3, b'{"status": "dnd"}'), (4, b'{"channel_id": "%d"}' % TEXT):
        assert await handle_command(call.hub, call.guest.session, GatewayCommand(op, d), "")
    assert call.guest.take() == []
    assert call.guest.session.presence.status == "online"


async def test_a_saved_session_stays_a_guests(call: Call) -> None:
    intents = call.guest.session.intents
    assert load_session(SavedSession("s", 1, b"", intents, False, None, "", 0, 0, [], [])).is_guest


async def test_the_view_follows_the_channel_and_the_guild(call: Call) -> None:
    await call.do("update_guild", {"name": "Lair", "description": "hush!"})
    await call.do("update_channel", {"name": "talk"})
    await call.overwrite(GUILD, deny=P.SEND_MESSAGES)
    (_, guild), (_, channel), (_, role) = events = call.guest.take()
    assert (guild["name"], channel["name"]) == ("Lair", "talk")
    assert role["role"]["permissions"] == str(GUEST_PERMISSIONS & ~P.SEND_MESSAGES)
    await call.do("delete_channel")
    events += call.guest.take()
    assert "CHANNEL_DELETE" in dict(events)
    assert call.find_marks(events) == []


@pytest.mark.parametrize("name", ["delete_guild_member", "ban_user_from_guild"])
async def test_only_the_guest_hears_of_their_removal(call: Call, name: str) -> None:
    ann = Listener(call.hub, ANN, is_guest=False)
    await ann.join(GUILD)
    await call.do(name, user_id=call.gus)
    assert call.guest.take_names() == ["GUILD_DELETE"]
    assert "GUILD_MEMBER_REMOVE" not in ann.take_names()
    assert (await call.app.snapshot()).member_count == 3
    await call.say("hush")
    assert call.guest.take() == []


# What they may do


async def test_permissions_are_capped_to_one_channel(call: Call) -> None:
    await call.do("update_guild_role", {"permissions": P.ADMINISTRATOR}, role_id=GUILD)
    assert await call.permissions() == GUEST_PERMISSIONS
    assert [await call.permissions(id) for id in (call.other, TEXT, GUILD)] == [0, 0, 0]


async def test_a_guest_neither_goes_nor_is_moved_to_another_call(call: Call) -> None:
    lobby = await call.do("create_guild_channel", {"name": "x", "type": 2, "creates_rooms": True})
    channel_ids = {*(await call.app.snapshot()).channels}
    for target in call.other, int(lobby["id"]):
        body = {"guild_id": GUILD, "channel_id": target}
        assert await call.refusal("request_voice_state", body, session_id="s") is MISSING_ACCESS
        move = await call.refusal("update_guild_member", body, ANN, user_id=call.gus)
        assert move is MISSING_PERMISSIONS
    await call.do("update_guild", {"afk_channel_id": call.other})
    await dispatch(call.app.leader, move_to_afk, SYSTEM, {"home_id": GUILD, "user_id": call.gus})
    snapshot = await call.app.snapshot()
    assert snapshot.voice_states[call.gus].channel_id == call.voice
    assert {*snapshot.channels} == channel_ids


async def test_a_guest_has_no_more_than_everyone(call: Call) -> None:
    await call.overwrite(GUILD, deny=P.SPEAK)
    await call.overwrite(MODS, allow=P.SPEAK)
    assert await call.permissions() == GUEST_PERMISSIONS & ~P.SPEAK


async def test_in_a_private_channel_a_guest_has_no_more_than_the_host(call: Call) -> None:
    await call.overwrite(MODS, allow=P.VIEW_CHANNEL, deny=P.STREAM)
    await call.overwrite(GUILD, deny=P.VIEW_CHANNEL)
    assert await call.permissions() == GUEST_PERMISSIONS & ~P.STREAM
    await call.do("update_guild_member", {"roles": []}, user_id=CAT)
    assert await call.permissions() == 0
    assert call.gus not in (await call.app.snapshot()).voice_states
    assert "CHANNEL_DELETE" in call.guest.take_names()
    await call.say("hush", ANN)
    assert call.guest.take() == []


async def test_in_an_open_channel_a_guest_has_no_more_than_the_host(call: Call) -> None:
    await call.overwrite(CAT, deny=P.SPEAK | P.SEND_MESSAGES)
    assert await call.permissions() == GUEST_PERMISSIONS & ~(P.SPEAK | P.SEND_MESSAGES)
    assert (await call.app.snapshot()).voice_states[call.gus].suppress


@pytest.mark.parametrize(("denied", "expected"), [(0, GUEST_PERMISSIONS), (P.CONNECT, 0)])
async def test_only_an_open_channel_outlasts_the_host(
    call: Call, denied: int, expected: int
) -> None:
    await call.overwrite(MODS, allow=P.CONNECT)
    await call.overwrite(GUILD, allow=P.SPEAK, deny=denied)
    await call.do("delete_guild_member", user_id=CAT)
    assert await call.permissions() == expected


@pytest.mark.parametrize("field", ["creates_rooms", "nsfw"])
async def test_a_lobby_or_an_age_restriction_ends_access_at_once(call: Call, field: str) -> None:
    await call.do("update_channel", {field: True})
    assert await call.permissions() == 0
    assert call.gus not in (await call.app.snapshot()).voice_states


async def test_an_age_restricted_guild_takes_no_guests(call: Call) -> None:
    leader = call.app.leader
    aggregate = await leader.load_aggregate(GUILD)
    adult = replace((await call.app.snapshot()).required_guild, nsfw_level=3)
    async with aggregate.call_state.lock:
        await leader.commit(aggregate, save=[adult])
    assert await call.refusal("create_channel_invite", {"flags": 1}, ANN) is GUESTS_NOT_ALLOWED
    assert await call.permissions() == 0


async def test_a_guest_cannot_edit_a_page_for_everyone(call: Call) -> None:
    page = await call.say("Agenda", ANN)
    shared = await call.do("put_page", {"role_ids": [GUILD]}, message_id=page)
    edit = {"content": "Mine", "page_version_id": shared["page"]["version_id"]}
    assert await call.refusal("update_message", edit, message_id=page) is NOT_THE_AUTHOR
    await call.do("update_message", edit, BOB, message_id=page)


async def test_timeouts_apply_and_verification_levels_do_not(call: Call) -> None:
    await call.do("update_guild", {"verification_level": 3})
    await call.say("Hi", call.gus)
    until = timestamp(call.app.leader.wall_ms() + 60_000)
    await call.do("update_guild_member", {"communication_disabled_until": until}, user_id=call.gus)
    assert await call.permissions() == P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY


# What members can do with them


async def test_a_guest_gets_no_role_no_overwrite_and_no_guild(call: Call) -> None:
    for name, body, at in (
        ("add_guild_member_role", None, {"user_id": call.gus, "role_id": MODS}),
        ("set_channel_permission_overwrite", {"type": 1}, {"overwrite_id": call.gus}),
    ):
        assert await call.refusal(name, body, ANN, **at) is MISSING_PERMISSIONS, name
    assert await call.refusal("update_guild", {"owner_id": call.gus}, ANN) is UNKNOWN_MEMBER


async def test_nobody_can_write_to_a_guest_or_befriend_them(call: Call) -> None:
    await call.refusal("create_dm", {"recipient_id": call.gus}, CAT)
    await call.refusal("create_relationship", {}, CAT, user_id=call.gus)
    profile = await call.do("get_user_profile", who=CAT, user_id=call.gus)
    assert profile["user"]["guest"]


async def test_members_see_a_guest_in_the_call_but_in_no_list(call: Call) -> None:
    guild = await Listener(call.hub, ANN, is_guest=False).join(GUILD)
    states = {state["user_id"]: state for state in guild["voice_states"]}
    assert states[str(call.gus)]["member"]["flags"] == IS_GUEST
    assert (guild["member_count"], len(guild["members"])) == (3, 3)
    lists = [
        await call.do("list_guild_members", query={"limit": "100"}),
        await call.do("search_guild_members", query={"query": "gus"}),
        await call.do("search_guild_members", query={"query": "us", "match_part": "true"}),
        await call.do("request_guild_members", {"guild_id": GUILD, "query": "", "limit": 0}),
        await call.do("find_guild_members"),
    ]
    assert [index for index, each in enumerate(lists) if str(call.gus) in str(each)] == []
    assert await call.app.leader.metadata.member_count(GUILD) == 3
    (row,) = await call.app.leader.metadata.guilds_after(0, 1)
    assert row.members == 3
    stored = await call.app.leader.metadata.load_snapshot(GUILD)
    assert stored is not None
    assert [*stored.guests] == [call.gus]


async def test_a_guest_has_no_presence_and_no_row_in_the_sidebar(call: Call) -> None:
    snapshot, runtime = await call.app.snapshot(), call.app.entry
    for user_id, is_listed in (CAT, True), (call.gus, False):
        member, user = snapshot.members[user_id], runtime.user(user_id)
        assert bool(group_order(snapshot).key(member, user, online=True)) is is_listed
        listener = call.guest if user.guest else Listener(call.hub, user_id, is_guest=False)
        if not user.guest:
            await listener.join(GUILD)
        await call.hub.presences.announce(listener.session)
    await settle(call.app)
    assert [*(await call.app.snapshot()).presences] == [CAT]


async def test_an_export_has_no_guests(call: Call, tmp_path: Path) -> None:
    path = tmp_path / "export.zip"
    await write_guild_export(call.app.leader, GUILD, path, ExportProgress())
    with ZipFile(path) as archive:
        text = b"".join(map(archive.read, archive.namelist())).decode()
    assert str(CAT) in text
    assert str(call.gus) not in text


async def test_a_guest_counts_as_a_reader_of_what_is_moved_to_them(call: Call) -> None:
    snapshot = await call.app.snapshot()
    target, source = snapshot.channels[call.voice], snapshot.channels[TEXT]
    assert has_other_readers(snapshot, target, source=source)
    assert not has_other_readers(snapshot, snapshot.channels[call.other], source=source)


async def test_system_messages_are_hidden(call: Call) -> None:
    await call.do("create_pin", message_id=await call.say("Hi"))
    assert len(await call.do("list_messages")) == 3
    assert [each["content"] for each in await call.read()] == ["Hi"]


async def test_a_page_and_a_role_menu_do_not_show_their_roles(call: Call) -> None:
    page, offer = await call.say("Agenda", ANN), await call.say("Pick one", ANN)
    await call.do("put_page", {"role_ids": [MODS]}, message_id=page)
    leader = call.app.leader
    aggregate = await leader.load_aggregate(GUILD)
    option = MenuOption(role_id=MODS, emoji=ReactionEmoji(None, "👍"))
    menu = RoleMenu(
        id=offer,
        guild_id=GUILD,
        channel_id=call.voice,
        author_id=ANN,
        has_buttons=False,
        single_select=False,
        options=(option,),
    )
    async with aggregate.call_state.lock:
        await leader.commit(aggregate, save=[menu])
    assert str(MODS) in str(await call.do("get_message", message_id=offer))
    assert f"'{MODS}'" not in str([await call.read(), call.guest.take()])


async def test_no_notification_is_meant_for_a_guest(call: Call) -> None:
    leader = call.app.leader
    evaluator = NotificationEvaluator(leader, RecipientCache(leader))
    aggregate = await leader.load_aggregate(GUILD)
    assert evaluator.readable_channels(aggregate, CAT)
    assert not evaluator.readable_channels(aggregate, call.gus)
