"""Member lists: a client that applies all events has the correct list."""

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Any

import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec import Raw
from msgspec.structs import replace

from hearth.core.commits import Commit, Entity, apply_commit
from hearth.core.guilds.channels import Channel, ChannelType, Overwrite, channel_object
from hearth.core.guilds.member_lists import member_list_id, murmur3, visibility_key
from hearth.core.guilds.members import Member, member_object
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.permissions import P, resolve_permissions
from hearth.core.users.models import User
from hearth.core.users.presence import SharedPresence
from hearth.core.users.subscriptions import GuildSubscription, RowRange
from hearth.core.visibility import VisibilityIndex, build_visibility
from hearth.net.gateway.member_lists import sorting
from hearth.net.gateway.member_lists.rows import (
    MAX_MEMBERS_WITH_OFFLINE,
    GroupOrder,
    MemberList,
    merge_windows,
    subtract_windows,
)
from hearth.net.gateway.member_lists.tracker import (
    LARGE_GUILD_THRESHOLD,
    ListUpdate,
    MemberListTracker,
    SubscriptionState,
)
from tests.support.sizes import size
from tests.support.unit.gateway import ClientList

GUILD, OWNER = 100, 1
USERS = range(1, 17)
CROWD = range(10_000, 10_000 + MAX_MEMBERS_WITH_OFFLINE - 8)
"""IDs of members who are never in the guild. With them, the member count crosses the limit above
which offline members are hidden.
"""

ROLES = (101, 102, 103, 104)
CHANNELS = range(201, 204)
VIEW = int(P.VIEW_CHANNEL)
NAMES = ["", "Ann", "ann", "Bob", "Zoe", "Émile", "ß", "SS"]
RANGES = [(0, 99), (0, 3), (2, 4), (4, 9), (5, 5), (10, 11), (13, 15), (16, 40), (995, 1010)]


class MemoryGuild:
    """A guild in memory that commits changes."""

    def __init__(self, crowd: int = 0) -> None:
        members = [*USERS[:10], *CROWD[:crowd]]
        roles = [Role(id=GUILD, guild_id=GUILD, name="@everyone", permissions=VIEW)]
        roles += [Role(id=i, guild_id=GUILD, name="r", position=i - 100) for i in ROLES]
        self.snapshot: Snapshot = Snapshot(
            guild=Guild(id=GUILD, name="Den", owner_id=OWNER),
            channels={i: channel(i) for i in CHANNELS},
            roles={role.id: role for role in roles},
            members={i: Member(guild_id=GUILD, user_id=i, joined_at_ms=1) for i in members},
            users={i: User(id=i, username=f"u{i}") for i in (*USERS, *CROWD[:crowd])},
            presences={},
        )
        self.visibility: VisibilityIndex = build_visibility(self.snapshot)

    def user(self, user_id: int) -> User:
        """Return a user."""
        return self.snapshot.users[user_id]

    def member_json(self, member: Member) -> Raw:
        """Return a member as JSON."""
        return Raw(msgspec.json.encode(member_object(member, self.user(member.user_id))))

    def commit(
        self, save: Sequence[Entity] = (), delete: Sequence[Entity] = (), tell: Sequence[Any] = ()
    ) -> Commit:
        """Commit a change."""
        commit = Commit(GUILD, 0, 1, save, delete, tell)
        self.snapshot = apply_commit(self.snapshot, commit)
        self.visibility = build_visibility(self.snapshot)
        return commit

    def sees(self, user_id: int, channel_id: int) -> bool:
        """Return whether a member sees a channel."""
        there, channel = self.snapshot, self.snapshot.channels.get(channel_id)
        member = there.members.get(user_id)
        if member is None or channel is None:
            return False
        return bool(resolve_permissions(there, member, channel, 0) & VIEW)

    def id(self, channel_id: int) -> str:
        """Return the ID of a channel's list."""
        return member_list_id(visibility_key(self.snapshot.channels[channel_id].overwrites))

    def expected(self, channel_id: int) -> tuple[list[Any], list[Any]]:
        """Compute the list of a channel from scratch: its rows and its groups."""
        there = self.snapshot
        hoisted = [role for role in there.roles.values() if role.hoist and role.id != GUILD]
        hoisted.sort(key=lambda role: (-role.position, role.id))
        groups: dict[str, list[Member]] = {str(role.id): [] for role in hoisted}
        groups |= {"online": [], "offline": []}
        for member in there.members.values():
            if not self.sees(member.user_id, channel_id):
                continue
            if member.user_id not in there.presences:
                if len(there.members) <= MAX_MEMBERS_WITH_OFFLINE:
                    groups["offline"].append(member)
                continue
            mine = [str(role.id) for role in hoisted if role.id in member.roles]
            groups[mine[0] if mine else "online"].append(member)
        rows: list[Any] = []
        counts: list[Any] = []
        for group, members in groups.items():
            if members:
                counts.append({"id": group, "count": len(members)})
                rows.append(group)
                members.sort(key=lambda member: (self.name(member).casefold(), member.user_id))
                rows += [self.shown(member) for member in members]
        return rows, counts

    def name(self, member: Member) -> str:
        """Return the display name of a member."""
        user = self.user(member.user_id)
        return member.nick or user.global_name or user.username

    def shown(self, member: Member) -> tuple[Any, ...]:
        """Return the fields that identify a member's row and its current state."""
        presence = self.snapshot.presences.get(member.user_id)
        user = self.user(member.user_id)
        roles = [str(role_id) for role_id in member.roles]
        status = "offline" if presence is None else presence.status
        return str(user.id), user.global_name, member.nick, roles, status


def channel(channel_id: int, *overwrites: Overwrite) -> Channel:
    """Return a channel."""
    return Channel(
        id=channel_id,
        guild_id=GUILD,
        type=ChannelType.GUILD_TEXT,
        name="c",
        overwrites=overwrites,
    )


class Client:
    """A session with a copy of each list that it subscribed to."""

    def __init__(self, user_id: int) -> None:
        self.user_id = user_id
        self.batches_presences = False
        self.copies: dict[str, ClientList] = {}
        self.presences: list[tuple[str, str]] = []

    def take(self, told: ListUpdate) -> None:
        """Apply an event."""
        d = msgspec.json.decode(msgspec.json.encode(told.d))
        if told.name == "PRESENCE_UPDATE":
            self.presences.append((d["user"]["id"], d["status"]))
            return
        assert told.name == "GUILD_MEMBER_LIST_UPDATE"
        assert d["guild_id"] == str(GUILD)
        self.copies.setdefault(d["id"], ClientList()).take(d)


class RandomActions:
    """A guild with clients, and random actions."""

    def __init__(self, crowd: int) -> None:
        self.place = MemoryGuild(crowd)
        self.followed = MemberListTracker(GUILD)
        self.clients = [Client(user_id) for user_id in (OWNER, 2, 3, 3)]
        self.away: set[Client] = set()
        self.pieces: Iterator[None] | None = None

    def do(self, save: Sequence[Entity] = (), delete: Sequence[Entity] = ()) -> None:
        """Commit a change and note it for the lists."""
        commit = self.place.commit(save, delete, [])
        self.followed.apply_commit(commit, {client.user_id for client in self.clients})
        for client in self.clients:
            if client.user_id not in self.place.snapshot.members:
                self.followed.unsubscribe(client)

    def step(self, kind: int, a: int, b: int, c: int) -> None:
        """Run one random action, selected by numbers."""
        there = self.place.snapshot
        user_id = USERS[a % len(USERS)]
        member = there.members.get(user_id)
        role = there.roles[ROLES[b % len(ROLES)]]
        match kind:
            case 0 if member is None:
                self.do([self.newcomer(user_id)])
            case 0 if user_id != OWNER and member is not None:
                self.do((), [member])
            case 1 if member is not None:
                self.do([replace(member, nick=NAMES[b % len(NAMES)] or None)])
            case 2 if member is not None:
                roles = tuple(role_id for i, role_id in enumerate(ROLES) if b >> i & 1)
                self.do([replace(member, roles=roles)])
            case 3:
                self.do([replace(role, hoist=not role.hoist)])
            case 4:
                self.do([replace(role, position=1 + c % 4)])
            case 5:
                role = there.roles[GUILD] if c % 3 == 0 else role
                bit = P.ADMINISTRATOR if c % 5 == 0 else VIEW
                self.do([replace(role, permissions=role.permissions ^ bit)])
            case 6 | 7 | 8 if member is not None:
                show(self.place, self.followed, user_id, ("online", "dnd", "")[b % 3])
            case 9:
                target = [(GUILD, 0), (role.id, 0), (user_id, 1)][c % 3]
                one = there.channels[CHANNELS[a % len(CHANNELS)]]
                kept = tuple(overwrite for overwrite in one.overwrites if overwrite.id != target[0])
                allow, deny = [(VIEW, 0), (0, VIEW), (0, 0)][c // 3 % 3]
                self.do([replace(one, overwrites=(*kept, Overwrite(*target, allow, deny)))])
            case 10:
                self.place.commit([User(id=user_id, username="u", global_name=NAMES[b % 8])])
                self.followed.mark_user_changed(user_id)
            case 11 | 12:
                self.follow(self.clients[a % len(self.clients)], b, c)
            case 13:
                client = self.clients[a % len(self.clients)]
                self.away ^= {client}
                self.followed.invalidate_access()
            case 14 if c % 2:
                self.do([self.newcomer(i) for i in USERS if i not in there.members and a >> i & 1])
            case 14:
                gone = [i for i in USERS[3:] if i in there.members and a >> i & 1]
                self.do((), [there.members[i] for i in gone])
            case 15 | 16:
                self.piece()
            case _:
                self.turn()

    def piece(self) -> None:
        """Run one step of the update. The last step completes it."""
        if self.pieces is None:
            self.pieces = self.followed.prepare(self.place)
        for _ in self.pieces:
            return
        self.pieces = None
        self.tell()

    def newcomer(self, user_id: int) -> Member:
        """Return a member who joins."""
        return Member(guild_id=GUILD, user_id=user_id, joined_at_ms=1)

    def follow(self, client: Client, b: int, c: int) -> None:
        """Subscribe a client to some rows of one or two channels."""
        if client.user_id not in self.place.snapshot.members or client in self.away:
            return
        chosen = tuple(RANGES[(b >> i) % len(RANGES)] for i in range(c % 3 + (c > 0)))
        channels = {CHANNELS[b % len(CHANNELS)]: chosen} if chosen else {}
        if c % 4 == 3:
            channels[CHANNELS[c % len(CHANNELS)]] = (RANGES[c % len(RANGES)],)
        self.followed.subscribe(client, SubscriptionState(channels), resend=True)

    def turn(self) -> None:
        """Run all steps of the update."""
        self.piece()
        while self.pieces is not None:
            self.piece()

    def tell(self) -> None:
        """Send all changes, and then compare each copy with the real list."""
        place, there = self.place, self.place.snapshot
        visible = {
            client: {place.id(i) for i in there.channels if place.sees(client.user_id, i)}
            for client in self.clients
        }
        for received in self.followed.flush(place, self.away):
            for client in received.to:
                assert client not in self.away
                if received.name != "PRESENCE_UPDATE":
                    wish = self.followed.subscriptions[client]
                    assert received.d["id"] in visible[client] & {
                        place.id(i) for i in wish.channels
                    }
                client.take(received)
        known: dict[int, tuple[list[Any], list[Any]]] = {}
        for client in self.clients:
            wish = self.followed.subscriptions.get(client)
            if wish is None or client in self.away:
                continue
            for channel_id, ranges in wish.channels.items():
                if not place.sees(client.user_id, channel_id):
                    continue
                if channel_id not in known:
                    known[channel_id] = place.expected(channel_id)
                rows, groups = known[channel_id]
                copy = client.copies[place.id(channel_id)]
                for start, end in ranges:
                    assert copy.window(start, end) == rows[start : end + 1]
                if ranges:
                    assert copy.groups == groups
                    assert copy.counts == (len(there.presences), len(there.members))
        used = {place.id(i) for wish in self.followed.subscriptions.values() for i in wish.channels}
        assert {shown.id for shown in self.followed.lists.values()} <= used


numbers = st.integers(0, (1 << 17) - 1)
steps = st.lists(st.tuples(st.integers(0, 20), numbers, numbers, numbers), min_size=30, max_size=60)


@settings(max_examples=size(50, 100), deadline=None)
@given(steps, st.sampled_from([0, 0, 0, 0, 0, 0, 0, len(CROWD) - 2]), st.sampled_from([2, 5, 2000]))
@pytest.mark.low_thresholds
def test_clients_have_the_correct_list_after_random_changes(
    steps: list[tuple[int, int, int, int]], crowd: int, piece: int
) -> None:
    with pytest.MonkeyPatch.context() as patch:
        # Use small steps, as in a large guild, so that changes happen between the steps.
        patch.setattr(sorting, "CHUNK_SIZE", piece)
        play_through(steps, crowd)


def play_through(steps: list[tuple[int, int, int, int]], crowd: int) -> None:
    play = RandomActions(crowd)
    closed = Overwrite(GUILD, 0, 0, VIEW), Overwrite(ROLES[0], 0, VIEW, 0)
    there = play.place.snapshot
    keys = [replace(there.members[user_id], roles=ROLES[:1]) for user_id in (2, 3)]
    play.do([channel(CHANNELS[1], *closed), *keys])
    for number, client in enumerate(play.clients):
        windows = RANGES[number], RANGES[number + 3], RANGES[-1]
        play.followed.subscribe(
            client, SubscriptionState({CHANNELS[0]: windows, CHANNELS[1]: ((0, 5), (8, 9))})
        )
    play.piece()
    for step in steps:
        play.step(*step)
    play.turn()


def test_changes_during_an_update_are_included(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sorting, "CHUNK_SIZE", 2)
    play = RandomActions(0)
    members = play.place.snapshot.members
    play.followed.subscribe(play.clients[0], SubscriptionState({CHANNELS[0]: ((0, 99),)}))
    changes: list[tuple[list[Entity], list[Entity]]] = [
        ([play.newcomer(USERS[12])], []),
        ([replace(members[USERS[1]], nick="zoe")], []),
        ([], [members[USERS[3]]]),
    ]
    for save, delete in changes:
        play.piece()
        assert play.pieces is not None
        play.do(save, delete)
    play.piece()
    assert play.pieces is not None
    show(play.place, play.followed, USERS[4], "dnd")
    play.turn()
    assert play.clients[0].copies


def test_the_hash_of_list_ids() -> None:
    known = {
        b"": 0,
        b"test": 0xBA6BD213,
        b"hello": 0x248BFA47,
        b"Hello, world!": 0xC0363E43,
        b"The quick brown fox jumps over the lazy dog": 0x2E4FF723,
    }
    assert {data: murmur3(data) for data in known} == known


@pytest.mark.parametrize(
    ("overwrites", "key"),
    [
        ((), ""),
        (((GUILD, 0, 0, 1),), ""),
        (((101, 0, VIEW, 0),), "allow:101"),
        (
            ((GUILD, 0, 0, VIEW), (3, 1, VIEW, 0), (101, 0, VIEW, VIEW)),
            "allow:101,allow:3,deny:100",
        ),
    ],
)
def test_channels_with_the_same_viewers_share_a_list(
    overwrites: tuple[tuple[int, int, int, int], ...], key: str
) -> None:
    one = channel(201, *(Overwrite(*overwrite) for overwrite in overwrites))
    assert visibility_key(one.overwrites) == visibility_key(one.overwrites[::-1]) == key
    shown = channel_object(one, in_event=True).member_list_id
    assert shown == (str(murmur3(key.encode())) if key else "everyone")


windows = st.lists(
    st.tuples(st.integers(0, 30), st.integers(0, 6)).map(lambda each: (each[0], sum(each)))
)


@given(windows, windows)
def test_overlapping_ranges_are_merged(some: list[tuple[int, int]], others: list[tuple[int, int]]):
    def rows(windows: Sequence[tuple[int, int]]) -> list[int]:
        return [row for start, end in windows for row in range(start, end + 1)]

    one, other = merge_windows(some), merge_windows(others)
    assert rows(one) == sorted(set(rows(some)))
    assert all(low[1] + 1 < high[0] for low, high in pairwise(one))
    assert rows(subtract_windows(one, other)) == sorted(set(rows(one)) - set(rows(other)))


def test_a_list_has_groups_and_sorted_members() -> None:
    order = GroupOrder(("7", "8", "online", "offline"), {7: 0, 8: 1}, with_offline=True)
    rows = MemberList(order, [(0, "z", 2), (2, "a", 3), (2, "b", 1)])
    assert rows.groups() == [("7", 1), ("online", 2)]
    assert (rows.rows((0, 9)), len(rows)) == (["7", 2, "online", 3, 1], 5)
    assert [rows.rows((i, i)) for i in range(6)] == [["7"], [2], ["online"], [3], [1], []]
    rows.add((3, "x", 4))
    rows.remove((0, "z", 2))
    assert rows.rows((1, 4)) == [3, 1, "offline", 4]
    assert (3, "x", 4) in rows
    assert (0, "z", 2) not in rows
    assert None not in rows


def big() -> tuple[MemoryGuild, MemberListTracker, Client, Client]:
    """Create a large guild with two clients: one follows the first rows of a list, the other a
    single member.
    """
    place, followed = MemoryGuild(LARGE_GUILD_THRESHOLD), MemberListTracker(GUILD)
    watcher, other = Client(2), Client(3)
    followed.subscribe(watcher, SubscriptionState({201: ((0, 9),)}))
    followed.subscribe(other, SubscriptionState(members=frozenset((5, 17))))
    tell(place, followed)
    return place, followed, watcher, other


def tell(place: MemoryGuild, followed: MemberListTracker) -> list[str]:
    """Run an update, and return the names of the sent events."""
    events = followed.flush(place, ())
    for received in events:
        for client in received.to:
            client.take(received)
    return [received.name for received in events]


def show(place: MemoryGuild, followed: MemberListTracker, user_id: int, status: str) -> None:
    """Change a member's presence. An empty status means offline."""
    if status:
        place.snapshot.presences[user_id] = SharedPresence(status, b"[]", {})
    else:
        place.snapshot.presences.pop(user_id, None)
    followed.apply_presence(user_id)


def test_presences_are_sent_only_to_followers() -> None:
    place, followed, watcher, other = big()
    for user_id, status in ((5, "online"), (6, "dnd"), (10_050, "idle")):
        show(place, followed, user_id, status)
    assert followed.has_changes
    tell(place, followed)
    assert not followed.has_changes
    assert sorted(watcher.presences) == [("10050", "idle"), ("5", "online"), ("6", "dnd")]
    assert other.presences == [("5", "online")]
    # A member who goes offline leaves the list, and followers are notified.
    show(place, followed, 6, "")
    tell(place, followed)
    assert watcher.presences[-1] == ("6", "offline")
    # Several changes at once are sent as one event with the final state.
    show(place, followed, 5, "")
    show(place, followed, 5, "idle")
    assert tell(place, followed) == ["GUILD_MEMBER_LIST_UPDATE", "PRESENCE_UPDATE"]
    assert (watcher.presences[-1], other.presences[-1]) == (("5", "idle"), ("5", "idle"))


def test_a_page_gets_a_presence_only_if_no_row_has_it() -> None:
    place, followed, watcher, _ = big()
    watcher.batches_presences = True
    for status in "online", "idle":
        show(place, followed, 6, status)
        assert tell(place, followed) == ["GUILD_MEMBER_LIST_UPDATE"]
        [copy] = watcher.copies.values()
        assert (copy.rows[1][0], copy.rows[1][-1]) == ("6", status)
    show(place, followed, 6, "")
    tell(place, followed)
    assert watcher.presences == [("6", "offline")]


def test_followers_get_the_current_presence_at_once() -> None:
    place, followed, watcher, other = big()
    show(place, followed, 7, "dnd")
    tell(place, followed)
    followed.subscribe(other, SubscriptionState(members=frozenset((5, 7))))
    assert tell(place, followed) == ["PRESENCE_UPDATE"]
    assert other.presences == [("7", "dnd")]
    # There are no such events for members who left, or in small guilds, where everyone gets all
    # presences.
    followed.apply_commit(place.commit((), [place.snapshot.members[7]]), ())
    show(place, followed, 7, "online")
    assert "PRESENCE_UPDATE" not in tell(place, followed)
    followed.apply_commit(place.commit((), [place.snapshot.members[i] for i in CROWD[:20]]), ())
    show(place, followed, 5, "idle")
    assert "PRESENCE_UPDATE" not in tell(place, followed)
    assert watcher.presences == [("7", "dnd")]


def test_closed_sessions_leave_no_subscriptions() -> None:
    place, followed, watcher, other = big()
    followed.subscribe(watcher, SubscriptionState(typing=True))
    assert list(followed.typing) == [watcher]
    tell(place, followed)
    assert followed.lists == {}
    for client in (watcher, other):
        followed.unsubscribe(client)
        followed.unsubscribe(client)
    tell(place, followed)
    assert (followed.subscriptions, followed.members, followed.typing) == ({}, {}, {})
    assert not followed.has_changes
    show(place, followed, 5, "online")
    assert not followed.has_changes


def test_a_subscription_changes_only_the_sent_fields() -> None:
    wish = SubscriptionState().updated(
        GuildSubscription(channels={201: (RowRange(0, 9), RowRange(20, 29)), 202: ()})
    )
    assert (wish.channels, wish.ranges, bool(wish)) == ({201: ((0, 9), (20, 29))}, 2, True)
    wish = wish.updated(GuildSubscription(members=(5, 5), typing=True))
    assert wish == SubscriptionState({201: ((0, 9), (20, 29))}, frozenset((5,)), typing=True)
    wish = wish.updated(GuildSubscription(channels={}, typing=False))
    assert wish == SubscriptionState({}, frozenset((5,)), typing=False)
    assert not wish.updated(GuildSubscription(members=()))


@pytest.mark.parametrize(
    "channels",
    [
        '{"1":[[9,5]]}',
        '{"1":[[0,100]]}',
        '{"1":[[-1,5]]}',
        '{"1":[[5]]}',
        '{"1":[[999999,1000001]]}',
        '{"x":[[0,9]]}',
        '{"1":[[0,9],[0,9],[0,9],[0,9],[0,9],[0,9]]}',
        '{"1":[],"2":[],"3":[],"4":[],"5":[],"6":[]}',
    ],
)
def test_invalid_ranges_are_rejected(channels: str) -> None:
    with pytest.raises(msgspec.ValidationError):
        msgspec.json.decode(f'{{"channels":{channels}}}', type=GuildSubscription, strict=False)


def test_a_rendered_channel_shows_every_change_of_its_overwrites() -> None:
    for id, kind, allow, deny in (5, 0, 1024, 0), (5, 0, 0, 1024), (5, 1, 0, 1024), (6, 1, 0, 1024):
        overwrites = (Overwrite(id, kind, allow, deny),)
        channel = Channel(id=2, guild_id=1, type=0, name="a", overwrites=overwrites)
        channel_object(channel)  # This fills the cache, but without the list's ID.
        rendered = channel_object(channel, in_event=True)
        assert rendered.member_list_id == member_list_id(visibility_key(overwrites))
        assert msgspec.json.decode(rendered.permission_overwrites) == [
            {"id": str(id), "type": kind, "allow": str(allow), "deny": str(deny)}
        ]
