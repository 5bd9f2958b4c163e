"""Permissions: the rules, their explanation in sentences, and the role hierarchy."""

import pytest

from hearth.core.guilds.channels import Channel, ChannelType, Overwrite
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.messages.dms.models import Recipient, as_member
from hearth.core.permissions import (
    ALL_PERMISSIONS,
    CHANNEL_PERMISSIONS,
    DEFAULT_PERMISSIONS,
    DM_PERMISSIONS,
    GUILD_ONLY,
    VOICE_PERMISSIONS,
    P,
    PermissionStep,
    explain_access,
    outranks,
    overwrites_of,
    parse_permission,
    permission_names,
    resolve_permissions,
    role_rank,
    top_role_rank,
)
from hearth.core.threads.models import Thread, ThreadCount, ThreadMember
from hearth.core.users.models import User

GUILD, MODERATORS, MUTED, ADMINS = 100, 201, 202, 203
OWNER, ANN, BOB = 301, 302, 303
PLACE, THREAD = 401, 402
NOW = 1_000_000

VIEW, SEND, CONNECT = P.VIEW_CHANNEL, P.SEND_MESSAGES, P.CONNECT
IN_THREADS, MANAGE_THREADS = P.SEND_MESSAGES_IN_THREADS, P.MANAGE_THREADS
NEEDS_SEND = P.MENTION_EVERYONE | P.SEND_TTS_MESSAGES | P.ATTACH_FILES | P.EMBED_LINKS


def role(id: int, permissions: int = 0, position: int = 1, name: str = "") -> Role:
    return Role(id=id, guild_id=GUILD, name=name, permissions=permissions, position=position)


def member(user_id: int = ANN, *roles: int, until: int | None = None) -> Member:
    return Member(
        guild_id=GUILD,
        user_id=user_id,
        joined_at_ms=0,
        roles=roles,
        communication_disabled_until_ms=until,
    )


def channel(*overwrites: Overwrite, type: int = ChannelType.GUILD_TEXT, id: int = PLACE) -> Channel:
    return Channel(id=id, guild_id=GUILD, type=type, name="lobby", overwrites=overwrites)


def thread(type: int = ChannelType.PUBLIC_THREAD, owner_id: int | None = None) -> Channel:
    return Channel(
        id=THREAD, guild_id=GUILD, type=type, name="aside", parent_id=PLACE, owner_id=owner_id
    )


def joined(place: Channel, user_id: int | None) -> Thread:
    row = ThreadMember(thread_id=place.id, user_id=user_id or 0, guild_id=GUILD, joined_at_ms=0)
    return Thread(place, {row.user_id: row}, ThreadCount(thread_id=place.id))


def guild(
    everyone: int = 0, moderators: int = 0, muted: int = 0, *, channels: tuple[Channel, ...] = ()
) -> Snapshot:
    return Snapshot(
        guild=Guild(id=GUILD, name="g", owner_id=OWNER),
        channels={channel.id: channel for channel in channels},
        roles={
            GUILD: role(GUILD, everyone, 0, "@everyone"),
            MODERATORS: role(MODERATORS, moderators, 3, "Moderators"),
            MUTED: role(MUTED, muted, 2, "Muted"),
            ADMINS: role(ADMINS, P.ADMINISTRATOR, 1, "Admins"),
        },
        members={},
        users={ANN: User(id=ANN, username="ann"), BOB: User(id=BOB, username="bob")},
        presences={},
    )


def all_say(allow: int = 0, deny: int = 0) -> Overwrite:
    return Overwrite(GUILD, 0, allow, deny)


def role_says(id: int, allow: int = 0, deny: int = 0) -> Overwrite:
    return Overwrite(id, 0, allow, deny)


def user_says(id: int, allow: int = 0, deny: int = 0) -> Overwrite:
    return Overwrite(id, 1, allow, deny)


# Names


def test_permission_names_round_trip():
    every = permission_names(ALL_PERMISSIONS)
    assert len(every) == 54
    assert sum(parse_permission(name) for name in every) == ALL_PERMISSIONS
    assert permission_names(1 << 47) == permission_names(0) == []
    assert permission_names(SEND | VIEW) == ["VIEW_CHANNEL", "SEND_MESSAGES"]


@pytest.mark.parametrize("name", ["view_channel", " View Channel ", "view-channel"])
def test_permission_names_can_be_written_in_several_ways(name: str):
    assert parse_permission(name) == VIEW


@pytest.mark.parametrize("name", ["", "VIEW", "1024", "ALL"])
def test_an_unknown_name_is_rejected(name: str):
    with pytest.raises(ValueError, match="there is no permission"):
        parse_permission(name)


def test_masks_split_all_permissions():
    assert CHANNEL_PERMISSIONS | GUILD_ONLY == ALL_PERMISSIONS
    assert CHANNEL_PERMISSIONS & GUILD_ONLY == 0
    assert VOICE_PERMISSIONS & ~CHANNEL_PERMISSIONS == 0
    assert DEFAULT_PERMISSIONS & ~ALL_PERMISSIONS == 0
    assert not DEFAULT_PERMISSIONS & (P.ADMINISTRATOR | P.MENTION_EVERYONE)


# In the guild


@pytest.mark.parametrize(
    ("who", "snapshot", "expected"),
    [
        (member(), guild(), 0),
        (member(), guild(VIEW), VIEW),
        (member(ANN, MODERATORS), guild(VIEW, SEND), VIEW | SEND),
        (member(ANN, MODERATORS, MUTED), guild(VIEW, SEND, CONNECT), VIEW | SEND | CONNECT),
        (member(ANN, 999), guild(VIEW), VIEW),
        (member(ANN, ADMINS), guild(), ALL_PERMISSIONS),
        (member(), guild(P.ADMINISTRATOR), ALL_PERMISSIONS),
        (member(OWNER), guild(), ALL_PERMISSIONS),
    ],
    ids=["nobody", "everyone", "role", "union", "gone role", "admin", "all admins", "owner"],
)
def test_permissions_of_all_roles_are_combined(who: Member, snapshot: Snapshot, expected: int):
    assert resolve_permissions(snapshot, who, None, NOW) == expected


def test_a_missing_everyone_role_grants_nothing():
    snapshot = guild(ALL_PERMISSIONS)
    del snapshot.roles[GUILD]
    assert resolve_permissions(snapshot, member(), None, NOW) == 0


# In a channel


@pytest.mark.parametrize(
    ("overwrites", "roles", "expected"),
    [
        ((), (), VIEW | SEND),
        ((all_say(deny=SEND),), (), VIEW),
        ((all_say(allow=CONNECT),), (), VIEW | SEND | CONNECT),
        ((all_say(allow=SEND, deny=SEND),), (), VIEW | SEND),
        ((all_say(deny=SEND), role_says(MODERATORS, SEND)), (MODERATORS,), VIEW | SEND),
        ((all_say(deny=SEND), role_says(MODERATORS, SEND)), (), VIEW),
        ((role_says(MODERATORS, SEND), role_says(MUTED, 0, SEND)), (201, 202), VIEW | SEND),
        ((role_says(MUTED, 0, SEND), role_says(MODERATORS, SEND)), (201, 202), VIEW | SEND),
        ((role_says(MUTED, 0, SEND),), (MODERATORS, MUTED), VIEW),
        ((role_says(MUTED, 0, SEND), user_says(ANN, SEND)), (MUTED,), VIEW | SEND),
        ((user_says(ANN, 0, SEND), role_says(MODERATORS, SEND)), (MODERATORS,), VIEW),
        ((user_says(ANN, SEND, SEND | VIEW),), (), 0),
        ((user_says(ANN, SEND | VIEW, SEND | VIEW),), (), VIEW | SEND),
        ((user_says(BOB, 0, SEND),), (), VIEW | SEND),
        ((user_says(MODERATORS, 0, SEND),), (MODERATORS,), VIEW | SEND),
        ((role_says(ANN, 0, SEND),), (), VIEW | SEND),
        ((user_says(GUILD, 0, SEND),), (), VIEW | SEND),
    ],
    ids=[
        "none",
        "everyone denies",
        "everyone allows",
        "allow wins over deny",
        "a role wins over everyone",
        "a role that is not held says nothing",
        "a role's allow wins over another's deny",
        "in any order",
        "a role denies",
        "the member wins over roles",
        "the member is denied",
        "the member is denied sight",
        "the member's allow wins over its deny",
        "another member's says nothing",
        "a member's with a role's id says nothing",
        "a role's with a member's id says nothing",
        "a member's with the guild's id says nothing",
    ],
)
def test_overwrites_apply_in_order(
    overwrites: tuple[Overwrite, ...], roles: tuple[int, ...], expected: int
):
    assert (
        resolve_permissions(guild(VIEW | SEND), member(ANN, *roles), channel(*overwrites), NOW)
        == expected
    )


@pytest.mark.parametrize("who", [member(OWNER), member(ANN, ADMINS)], ids=["owner", "admin"])
def test_overwrites_do_not_restrict_owners_and_administrators(who: Member):
    place = channel(all_say(deny=ALL_PERMISSIONS), user_says(who.user_id, deny=ALL_PERMISSIONS))
    assert resolve_permissions(guild(), who, place, NOW) == ALL_PERMISSIONS


def test_overwrites_do_not_change_guild_permissions():
    snapshot = guild(VIEW | SEND | P.KICK_MEMBERS)
    place = channel(
        all_say(P.ADMINISTRATOR | P.BAN_MEMBERS, P.KICK_MEMBERS),
        user_says(ANN, P.MANAGE_GUILD, P.KICK_MEMBERS),
    )
    assert resolve_permissions(snapshot, member(), place, NOW) == VIEW | SEND | P.KICK_MEMBERS


@pytest.mark.parametrize("type", [0, 2, 4, 5, 13, 15, 16])
def test_a_hidden_channel_allows_nothing(type: int):
    place = channel(all_say(deny=VIEW), type=type)
    assert resolve_permissions(guild(ALL_PERMISSIONS & ~P.ADMINISTRATOR), member(), place, NOW) == 0


@pytest.mark.parametrize("type", [0, 2, 4, 5, 13, 15, 16])
def test_permissions_that_need_sending_end_with_it(type: int):
    place = channel(all_say(deny=SEND), type=type)
    got = resolve_permissions(guild(CHANNEL_PERMISSIONS), member(), place, NOW)
    assert got == CHANNEL_PERMISSIONS & ~SEND & ~NEEDS_SEND


@pytest.mark.parametrize(
    ("type", "taken"),
    [
        (0, CONNECT),
        (4, CONNECT),
        (2, VOICE_PERMISSIONS & ~P.SET_VOICE_CHANNEL_STATUS | P.MANAGE_CHANNELS | P.MANAGE_ROLES),
        (13, VOICE_PERMISSIONS & ~P.SET_VOICE_CHANNEL_STATUS | P.MANAGE_CHANNELS | P.MANAGE_ROLES),
    ],
)
def test_voice_permissions_need_connect(type: int, taken: int):
    place = channel(all_say(deny=CONNECT), type=type)
    assert (
        resolve_permissions(guild(CHANNEL_PERMISSIONS), member(), place, NOW)
        == CHANNEL_PERMISSIONS & ~taken
    )


# Threads


@pytest.mark.parametrize("type", [10, 11])
@pytest.mark.parametrize(
    ("everyone", "overwrite", "expected"),
    [
        (VIEW | SEND, all_say(), VIEW),
        (VIEW | IN_THREADS, all_say(), VIEW | IN_THREADS | SEND),
        (VIEW | SEND | NEEDS_SEND, all_say(), VIEW),
        (VIEW | IN_THREADS | NEEDS_SEND, all_say(), VIEW | IN_THREADS | SEND | NEEDS_SEND),
        (VIEW | IN_THREADS, all_say(deny=SEND), VIEW | IN_THREADS | SEND),
        (VIEW | IN_THREADS, all_say(deny=VIEW), 0),
    ],
)
def test_threads_have_their_own_permission_to_send(
    type: int, everyone: int, overwrite: Overwrite, expected: int
):
    snapshot = guild(everyone, channels=(channel(overwrite),))
    assert resolve_permissions(snapshot, member(), thread(type), NOW) == expected


@pytest.mark.parametrize(
    ("who", "started_by", "moderators", "expected"),
    [
        (member(), BOB, 0, 0),
        (member(), None, 0, 0),
        (member(), ANN, 0, VIEW),
        (member(ANN, MODERATORS), BOB, MANAGE_THREADS, VIEW | MANAGE_THREADS),
        (member(ANN, MODERATORS, until=NOW + 1), BOB, MANAGE_THREADS, VIEW),
        (member(until=NOW + 1), ANN, 0, VIEW),
        (member(OWNER), BOB, 0, ALL_PERMISSIONS),
    ],
)
def test_private_threads_are_visible_to_their_members_and_moderators(
    who: Member, started_by: int | None, moderators: int, expected: int
):
    snapshot = guild(VIEW, moderators, channels=(channel(),))
    private = thread(ChannelType.PRIVATE_THREAD, started_by)
    snapshot = snapshot.with_threads([joined(private, started_by)])
    assert resolve_permissions(snapshot, who, private, NOW) == expected


def test_joining_a_private_thread_reveals_no_hidden_channel():
    private = thread(ChannelType.PRIVATE_THREAD, ANN)
    snapshot = guild(channels=(channel(),)).with_threads([joined(private, ANN)])
    assert resolve_permissions(snapshot, member(), private, NOW) == 0


def test_threads_use_the_overwrites_of_their_channel():
    place = channel(all_say(deny=SEND))
    assert overwrites_of({}, place) is place.overwrites
    assert overwrites_of({PLACE: place}, thread()) is place.overwrites


@pytest.mark.parametrize("parent_id", [None, 999])
def test_a_thread_without_a_channel_is_hidden(parent_id: int | None):
    lost = Channel(id=THREAD, guild_id=GUILD, type=11, name="t", parent_id=parent_id)
    assert overwrites_of({}, lost) is None
    assert resolve_permissions(guild(CHANNEL_PERMISSIONS), member(), lost, NOW) == 0
    assert resolve_permissions(guild(), member(OWNER), lost, NOW) == ALL_PERMISSIONS


# Timeouts


@pytest.mark.parametrize(
    ("until", "counts"), [(None, False), (NOW - 1, False), (NOW, False), (NOW + 1, True)]
)
def test_a_timeout_leaves_only_reading(until: int | None, counts: bool):
    have = VIEW | SEND | P.READ_MESSAGE_HISTORY | P.KICK_MEMBERS
    left = VIEW | P.READ_MESSAGE_HISTORY if counts else have
    for place in (None, channel()):
        assert resolve_permissions(guild(have), member(until=until), place, NOW) == left


@pytest.mark.parametrize("who", [(OWNER,), (ANN, ADMINS)], ids=["owner", "admin"])
def test_a_timeout_does_not_restrict_owners_and_administrators(who: tuple[int, ...]):
    assert (
        resolve_permissions(guild(), member(*who, until=NOW + 1), channel(), NOW) == ALL_PERMISSIONS
    )


# The explanation


@pytest.mark.parametrize(
    ("snapshot", "who", "place", "permission", "expected"),
    [
        (
            guild(VIEW),
            member(),
            None,
            VIEW,
            ["role @everyone allows VIEW_CHANNEL", "ann has VIEW_CHANNEL in the guild"],
        ),
        (
            guild(),
            member(777),
            channel(),
            VIEW,
            [
                "no role of 777 allows VIEW_CHANNEL",
                "777 does not have VIEW_CHANNEL in #lobby",
            ],
        ),
        (
            guild(),
            member(OWNER),
            channel(type=ChannelType.GUILD_CATEGORY),
            SEND,
            [
                "301 owns the guild and has all permissions",
                "301 has SEND_MESSAGES in the category lobby",
            ],
        ),
        (
            guild(VIEW),
            member(ANN, ADMINS),
            channel(all_say(deny=SEND)),
            SEND,
            [
                "role Admins allows ADMINISTRATOR",
                "ADMINISTRATOR gives ann all permissions, and no channel can deny them",
                "ann has SEND_MESSAGES in #lobby",
            ],
        ),
        (
            guild(VIEW | SEND),
            member(ANN, MODERATORS, MUTED, 999),
            channel(
                user_says(ANN, SEND | CONNECT, CONNECT),
                role_says(MUTED, 0, SEND | P.STREAM),
                role_says(999, SEND),
                all_say(0, SEND),
            ),
            SEND,
            [
                "role @everyone allows SEND_MESSAGES",
                "role @everyone denies SEND_MESSAGES in this channel",
                "role Muted denies SEND_MESSAGES in this channel",
                "role 999 allows SEND_MESSAGES in this channel",
                "the overwrite for ann allows SEND_MESSAGES in this channel",
                "ann has SEND_MESSAGES in #lobby",
            ],
        ),
        (
            guild(VIEW | SEND),
            member(),
            channel(all_say(SEND, VIEW | SEND)),
            SEND,
            [
                "role @everyone allows VIEW_CHANNEL, SEND_MESSAGES",
                "role @everyone denies VIEW_CHANNEL, SEND_MESSAGES and allows SEND_MESSAGES"
                " in this channel",
                "ann lacks VIEW_CHANNEL, so no other permission counts here",
                "ann does not have SEND_MESSAGES in #lobby",
            ],
        ),
        (
            guild(VIEW | P.ATTACH_FILES),
            member(),
            channel(),
            P.ATTACH_FILES,
            [
                "role @everyone allows ATTACH_FILES",
                "SEND_MESSAGES is missing, and required for ATTACH_FILES",
                "ann does not have ATTACH_FILES in #lobby",
            ],
        ),
        (
            guild(VIEW | P.SPEAK),
            member(ANN, MUTED),
            channel(role_says(MUTED, 0, CONNECT), type=ChannelType.GUILD_VOICE),
            P.SPEAK,
            [
                "role @everyone allows SPEAK",
                "role Muted denies CONNECT in this channel",
                "CONNECT is missing, and required here for SPEAK",
                "ann does not have SPEAK in #lobby",
            ],
        ),
        (
            guild(VIEW | IN_THREADS, channels=(channel(),)),
            member(),
            thread(),
            SEND,
            [
                "role @everyone allows SEND_MESSAGES_IN_THREADS",
                "in a thread SEND_MESSAGES_IN_THREADS replaces SEND_MESSAGES, and is allowed",
                "ann has SEND_MESSAGES in #aside",
            ],
        ),
        (
            guild(VIEW | SEND, channels=(channel(all_say(deny=IN_THREADS)),)),
            member(),
            thread(),
            SEND,
            [
                "role @everyone allows SEND_MESSAGES",
                "role @everyone denies SEND_MESSAGES_IN_THREADS in this channel",
                "in a thread SEND_MESSAGES_IN_THREADS replaces SEND_MESSAGES, and is missing",
                "ann does not have SEND_MESSAGES in #aside",
            ],
        ),
        (
            guild(VIEW, channels=(channel(),)),
            member(),
            thread(ChannelType.PRIVATE_THREAD, BOB),
            VIEW,
            [
                "role @everyone allows VIEW_CHANNEL",
                "the thread is private, and ann neither is a member nor has MANAGE_THREADS",
                "ann does not have VIEW_CHANNEL in #aside",
            ],
        ),
        (
            guild(VIEW),
            member(),
            thread(),
            VIEW,
            [
                "role @everyone allows VIEW_CHANNEL",
                "the thread's channel is deleted, so nobody has permissions here",
                "ann does not have VIEW_CHANNEL in #aside",
            ],
        ),
        (
            guild(VIEW | SEND),
            member(until=NOW + 1),
            channel(),
            SEND,
            [
                "role @everyone allows SEND_MESSAGES",
                "ann is timed out and keeps only VIEW_CHANNEL, READ_MESSAGE_HISTORY",
                "ann does not have SEND_MESSAGES in #lobby",
            ],
        ),
        (
            guild(VIEW | SEND),
            member(),
            channel(type=ChannelType.GUILD_VOICE),
            SEND,
            [
                "role @everyone allows SEND_MESSAGES",
                "CONNECT is missing, and required here for SEND_MESSAGES",
                "ann does not have SEND_MESSAGES in #lobby",
            ],
        ),
        (
            guild(VIEW),
            member(),
            channel(),
            VIEW | SEND,
            [
                "role @everyone allows VIEW_CHANNEL",
                "ann does not have VIEW_CHANNEL, SEND_MESSAGES in #lobby",
            ],
        ),
    ],
)
def test_the_trace_explains_the_result(
    snapshot: Snapshot, who: Member, place: Channel | None, permission: int, expected: list[str]
):
    assert explain_access(snapshot, who, place, permission, NOW) == expected


def test_tracing_does_not_change_the_result():
    snapshot = guild(VIEW | SEND | MANAGE_THREADS, CONNECT, channels=(channel(all_say(SEND)),))
    for who in (member(), member(ANN, MODERATORS), member(until=NOW + 1), member(OWNER)):
        for place in (None, channel(), channel(type=2), thread(), thread(12, ANN)):
            trace: list[PermissionStep] = []
            assert resolve_permissions(snapshot, who, place, NOW, trace) == resolve_permissions(
                snapshot, who, place, NOW
            )
            assert trace


def test_the_trace_skips_a_missing_everyone_role():
    snapshot = guild(ALL_PERMISSIONS)
    del snapshot.roles[GUILD]
    trace: list[PermissionStep] = []
    assert resolve_permissions(snapshot, member(), None, NOW, trace) == 0
    assert trace == []


# Hierarchy


def test_roles_rank_by_position_and_then_by_age():
    everyone, old, new, high = role(100, 0, 0), role(201, 0, 0), role(202, 0, 0), role(203, 0, 1)
    assert sorted([high, old, everyone, new], key=role_rank) == [everyone, new, old, high]


def test_the_top_role_is_the_highest_that_exists():
    snapshot = guild()
    assert top_role_rank(snapshot, member()) == (-1, 0)
    assert top_role_rank(snapshot, member(ANN, 999)) == (-1, 0)
    assert top_role_rank(snapshot, member(ANN, 999, ADMINS, MODERATORS)) == (3, -MODERATORS)


@pytest.mark.parametrize(
    ("actor", "target", "expected"),
    [
        (member(OWNER), member(ANN, MODERATORS), True),
        (member(OWNER), role(MODERATORS, 0, 3), True),
        (member(OWNER), member(OWNER), False),
        (member(ANN, ADMINS, MODERATORS), member(OWNER), False),
        (member(ANN, MODERATORS), member(BOB, MUTED), True),
        (member(ANN, MUTED), member(BOB, MODERATORS), False),
        (member(ANN, MUTED), member(BOB, MUTED), False),
        (member(ANN, MUTED), member(ANN, MUTED), False),
        (member(ANN), member(BOB), False),
        (member(ANN, ADMINS), member(BOB), True),
        (member(ANN, ADMINS), role(MUTED, 0, 2), False),
        (member(ANN, MUTED), role(MUTED, 0, 2), False),
        (member(ANN, MUTED), role(ADMINS, 0, 1), True),
        (member(ANN, MUTED), role(MUTED + 1, 0, 2), True),
        (member(ANN, MUTED), role(MUTED - 1, 0, 2), False),
        (member(ANN), role(GUILD), False),
        (member(ANN, ADMINS), role(GUILD), True),
    ],
)
def test_members_can_manage_only_lower_roles_and_members(
    actor: Member, target: Member | Role, expected: bool
):
    assert outranks(guild(), actor, target) is expected


# Private channels


def private(kind: int, *recipients: int, owner: int | None = None) -> tuple[Snapshot, Channel]:
    """Return the snapshot of a private channel, and the channel."""
    channel = Channel(id=70, guild_id=None, type=kind, name="", owner_id=owner)
    known = [
        Recipient(channel_id=70, user_id=recipient, joined_at_ms=0) for recipient in recipients
    ]
    return Snapshot(
        guild=None,
        channels={70: channel},
        roles={},
        members={item.user_id: as_member(item) for item in known},
        users={},
        presences={},
        recipients={item.user_id: item for item in known},
    ), channel


def test_only_both_participants_have_permissions_in_a_dm():
    snapshot, channel = private(1, ANN, BOB)
    for who in (ANN, BOB):
        assert resolve_permissions(snapshot, snapshot.members[who], channel, 0) == DM_PERMISSIONS
        assert resolve_permissions(snapshot, snapshot.members[who], None, 0) == DM_PERMISSIONS
    for who in (OWNER, 0):
        assert resolve_permissions(snapshot, member(who, ADMINS), channel, 0) == 0
    assert DM_PERMISSIONS & P.VIEW_CHANNEL
    assert DM_PERMISSIONS & P.SEND_MESSAGES
    assert not DM_PERMISSIONS & (P.MENTION_EVERYONE | P.MANAGE_MESSAGES | GUILD_ONLY)


def test_only_the_owner_of_a_group_can_remove_members():
    snapshot, channel = private(3, ANN, BOB, owner=ANN)
    assert (
        resolve_permissions(snapshot, snapshot.members[BOB], channel, 0)
        == DM_PERMISSIONS | P.MENTION_EVERYONE
    )
    own = resolve_permissions(snapshot, snapshot.members[ANN], channel, 0)
    assert own == DM_PERMISSIONS | P.MENTION_EVERYONE | P.KICK_MEMBERS
