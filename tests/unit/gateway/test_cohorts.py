"""Rooms group sessions that see the same channels, and regroup them after changes."""

import random
from collections.abc import Iterable
from typing import Any

from msgspec.structs import replace

from hearth.core.guilds.channels import Channel, Overwrite
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import P, resolve_permissions
from hearth.core.visibility import build_visibility
from hearth.net.gateway.cohorts import GuildSessions
from hearth.net.gateway.session import Session
from tests.support.unit.gateway import ANN, BOB, BOTS, CAT, DAN, GUILD, MODS, OPEN, SECRET, guild


def room(snapshot: Snapshot) -> GuildSessions:
    """Return an empty room for a guild."""
    return GuildSessions(GUILD, build_visibility(snapshot), snapshot)


def session(user_id: int) -> Session:
    """Return a session of a user."""
    return Session(str(user_id), user_id, b"", intents=0, bot=False)


def with_member(snapshot: Snapshot, user_id: int, **values: Any) -> Snapshot:
    """Return the snapshot with a changed member."""
    members = {**snapshot.members}
    members[user_id] = replace(members[user_id], **values)
    return replace(snapshot, members=members)


def with_channel(snapshot: Snapshot, channel: Channel) -> Snapshot:
    """Return the snapshot with an added or replaced channel."""
    return replace(snapshot, channels={**snapshot.channels, channel.id: channel})


def turned(
    room: GuildSessions, after: Snapshot, users: Iterable[int], *, anybody: bool
) -> list[Any]:
    """Apply a change, and return its effects as sorted (user, gained, lost)."""
    movers = [one for one in room.sessions() if one.user_id in users]
    views = build_visibility(after) if anybody else room.visibility
    return sorted(
        (session.user_id, gained, lost)
        for sessions, gained, lost in room.regroup(views, after, movers, affects_all=anybody)
        for session in sessions
    )


def seers(room: GuildSessions, channel_id: int) -> set[int]:
    """Return the users with a session that sees a channel."""
    return {session.user_id for cohort in room.viewers(channel_id) for session in cohort.sessions}


def test_members_with_equal_roles_share_a_cohort() -> None:
    snapshot = guild()
    sessions = room(snapshot)
    bob, dan = sessions.join(session(BOB), snapshot), sessions.join(session(DAN), snapshot)
    cat, ann = sessions.join(session(CAT), snapshot), sessions.join(session(ANN), snapshot)
    assert bob is dan
    assert len({id(bob), id(cat), id(ann)}) == 3
    assert seers(sessions, OPEN) == {ANN, BOB, CAT, DAN}
    assert seers(sessions, SECRET) == {ANN, CAT}
    assert sessions.viewers(999) == []
    assert {one.user_id for one in sessions.sessions()} == {ANN, BOB, CAT, DAN}


def test_joining_again_changes_nothing() -> None:
    snapshot = guild()
    sessions = room(snapshot)
    bob = session(BOB)
    assert sessions.join(bob, snapshot) is sessions.join(bob, snapshot)
    assert bob.guilds == [GUILD]
    assert list(sessions.sessions()) == [bob]


def test_a_cohort_is_removed_with_its_last_session() -> None:
    snapshot = guild()
    sessions = room(snapshot)
    bob, other, dan = session(BOB), session(BOB), session(DAN)
    for one in (bob, other, dan):
        sessions.join(one, snapshot)
    assert seers(sessions, OPEN) == {BOB, DAN}
    sessions.leave(bob)
    sessions.leave(bob)
    assert list(sessions.sessions()) == [other, dan]
    assert bob.guilds == []
    sessions.leave(other)
    sessions.leave(dan)
    assert (sessions.cohorts, other.cohorts, seers(sessions, OPEN)) == ({}, (), set())


def test_a_role_change_moves_only_the_sessions_of_that_user() -> None:
    snapshot = guild()
    sessions = room(snapshot)
    for user_id in (BOB, BOB, DAN):
        sessions.join(session(user_id), snapshot)
    after = with_member(snapshot, BOB, roles=(MODS,))
    assert turned(sessions, after, [BOB, CAT], anybody=False) == [(BOB, [SECRET], [])] * 2
    assert seers(sessions, SECRET) == {BOB}
    assert turned(sessions, snapshot, [BOB], anybody=False) == [(BOB, [], [SECRET])] * 2
    assert seers(sessions, SECRET) == set()


def test_a_role_without_new_channels_sends_no_events() -> None:
    snapshot = guild()
    sessions = room(snapshot)
    bob = sessions.join(session(BOB), snapshot)
    after = with_member(snapshot, BOB, roles=(BOTS,))
    assert turned(sessions, after, [BOB], anybody=False) == []
    assert len(sessions.cohorts) == 1
    assert bob not in sessions.cohorts.values()


def test_a_member_overwrite_creates_a_separate_cohort() -> None:
    snapshot = guild()
    sessions = room(snapshot)
    for user_id in (ANN, BOB, CAT, DAN):
        sessions.join(session(user_id), snapshot)
    own = Overwrite(DAN, 1, int(P.VIEW_CHANNEL), 0)
    secret = snapshot.channels[SECRET]
    after = with_channel(snapshot, replace(secret, overwrites=(*secret.overwrites, own)))
    assert turned(sessions, after, [], anybody=True) == [(DAN, [SECRET], [])]
    assert seers(sessions, SECRET) == {ANN, CAT, DAN}
    assert turned(sessions, snapshot, [], anybody=True) == [(DAN, [], [SECRET])]
    assert seers(sessions, SECRET) == {ANN, CAT}


def test_a_deleted_channel_is_lost_by_everyone_who_saw_it() -> None:
    snapshot = guild()
    sessions = room(snapshot)
    for user_id in (ANN, BOB, CAT):
        sessions.join(session(user_id), snapshot)
    gone = replace(snapshot, channels={OPEN: snapshot.channels[OPEN]})
    assert turned(sessions, gone, [], anybody=True) == [(ANN, [], [SECRET]), (CAT, [], [SECRET])]
    assert turned(sessions, snapshot, [], anybody=True) == [
        (ANN, [SECRET], []),
        (CAT, [SECRET], []),
    ]


def test_deleting_a_role_regroups_its_members() -> None:
    snapshot = guild()
    sessions = room(snapshot)
    for user_id in (BOB, CAT):
        sessions.join(session(user_id), snapshot)
    roles = {i: role for i, role in snapshot.roles.items() if i != MODS}
    after = replace(with_member(snapshot, CAT, roles=()), roles=roles)
    assert turned(sessions, after, [CAT], anybody=True) == [(CAT, [], [SECRET])]
    assert len(sessions.cohorts) == 1


def test_a_new_owner_sees_everything() -> None:
    snapshot = guild()
    sessions = room(snapshot)
    for user_id in (ANN, BOB, DAN):
        sessions.join(session(user_id), snapshot)
    after = replace(snapshot, guild=replace(snapshot.guild, owner_id=BOB))
    assert turned(sessions, after, [], anybody=True) == [(ANN, [], [SECRET]), (BOB, [SECRET], [])]


def test_visible_channels_match_resolve_after_random_changes() -> None:
    rng = random.Random(7)
    for _ in range(60):
        snapshot = guild()
        den = room(snapshot)
        sessions: list[Session] = []
        for _ in range(25):
            users: list[int] = []
            member = rng.choice(list(snapshot.members))
            match rng.randrange(6):
                case 0:
                    sessions.append(session(member))
                    den.join(sessions[-1], snapshot)
                    continue
                case 1 if sessions:
                    den.leave(sessions.pop(rng.randrange(len(sessions))))
                    continue
                case 2:
                    roles = tuple(sorted(rng.sample([MODS, BOTS], rng.randrange(3))))
                    snapshot, users = with_member(snapshot, member, roles=roles), [member]
                case 3:
                    targets = rng.sample([GUILD, MODS, BOTS, *snapshot.members], rng.randrange(4))
                    overwrites = tuple(
                        Overwrite(i, int(i < 10), *rng.sample([0, int(P.VIEW_CHANNEL)], 2))
                        for i in targets
                    )
                    channel_id = rng.randrange(200, 206)
                    channel = Channel(
                        id=channel_id, guild_id=GUILD, type=0, name="c", overwrites=overwrites
                    )
                    snapshot = with_channel(snapshot, channel)
                case 4 if snapshot.channels:
                    left = dict(snapshot.channels)
                    del left[rng.choice(list(left))]
                    snapshot = replace(snapshot, channels=left)
                case 5 if rng.random() < 0.2:
                    snapshot = replace(snapshot, guild=replace(snapshot.guild, owner_id=member))
                case _:
                    permissions = rng.choice([0, int(P.VIEW_CHANNEL), int(P.ADMINISTRATOR)])
                    role = replace(
                        snapshot.roles[rng.choice([GUILD, MODS])], permissions=permissions
                    )
                    snapshot = replace(snapshot, roles={**snapshot.roles, role.id: role})
            known = {session: seen_by(den, session) for session in sessions}
            anybody = not users or rng.random() < 0.5
            views = build_visibility(snapshot) if anybody else den.visibility
            movers = [session for session in sessions if session.user_id in users]
            moves = {
                one: (gained, lost)
                for group, gained, lost in den.regroup(views, snapshot, movers, affects_all=anybody)
                for one in group
            }
            for one in sessions:
                now = {
                    channel.id
                    for channel in snapshot.channels.values()
                    if resolve_permissions(snapshot, snapshot.members[one.user_id], channel, 0)
                    & P.VIEW_CHANNEL
                }
                assert seen_by(den, one) == now
                gained, lost = moves.get(one, ([], []))
                assert (gained, lost) == (sorted(now - known[one]), sorted(known[one] - now))
                for channel_id in snapshot.channels:
                    seeing = any(one in cohort.sessions for cohort in den.viewers(channel_id))
                    assert seeing is (channel_id in now)


def seen_by(den: GuildSessions, one: Session) -> set[int]:
    """Return the channels that the session's cohort sees."""
    cohort = one.cohort(GUILD)
    assert cohort is not None
    return set(den.visibility.ids(cohort.visible))
