"""Friends and blocked users (discord-userdoccers, "Relationships").

The aggregate of the lower user ID stores both sides of a relationship, so one lock protects both.
"""

import asyncio
from collections import Counter

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.users.settings import friend_sources
from hearth.actions.voice.calls import end_dm_call
from hearth.core.commits import Entity
from hearth.core.errors import (
    BOTS_ASK_NOBODY,
    FRIENDS_ALREADY,
    MAX_FRIENDS,
    NO_FRIEND_REQUESTS,
    NOBODY_NAMED,
    NOT_FRIENDS,
    NOT_WITH_ONESELF,
    ApiError,
)
from hearth.core.events.base import Event
from hearth.core.idempotency import Action
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.users.events import (
    RelationshipAdd,
    RelationshipRemove,
    RelationshipUpdate,
)
from hearth.core.users.relationships import (
    MAX_RELATIONSHIPS,
    FriendRequest,
    Relationship,
    RelationshipObject,
    RelationshipPatch,
    RelationshipPut,
    RelationshipType,
    relationship_object,
)
from hearth.core.users.usernames import parse_username
from hearth.runtime.dispatch import dispatch
from hearth.runtime.moderation.dm_gate import hide_presence, is_unsanctioned_in
from hearth.runtime.outbox import Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, RelationshipScope, SystemScope

FRIEND, BLOCKED = RelationshipType.FRIEND, RelationshipType.BLOCKED
INCOMING, OUTGOING = RelationshipType.INCOMING, RelationshipType.OUTGOING


@operation("GET", "/users/@me/relationships", runs_on="any_worker", extension=True)
async def list_relationships(scope: HumanScope) -> list[RelationshipObject]:
    """Return the caller's friends, friend requests and blocked users."""
    return await load_relationships(scope.runtime, scope.caller.user_id)


async def load_relationships(runtime: Runtime, user_id: int) -> list[RelationshipObject]:
    """Return a user's relationships together with the other users."""
    rows = await runtime.metadata.relationships(user_id)
    await runtime.load_users([row.other_id for row in rows])
    return [relationship_object(row, runtime.user(row.other_id)) for row in rows]


@operation(
    "POST", "/users/@me/relationships", rate=Rate(10, per=60), extension=True, retry=Action()
)
async def send_friend_request(scope: HumanScope, body: FriendRequest) -> None:
    """Send a friend request to the user with this name."""
    user = await scope.runtime.metadata.user_by_name(parse_username(body.username))
    if user is None:
        raise ApiError(NOBODY_NAMED)
    await dispatch(
        scope.runtime, create_relationship, scope.caller, {"user_id": user.id}, RelationshipPut()
    )


@operation(
    "PUT",
    "/users/@me/relationships/{user_id}",
    rate=Rate(20, per=60),
    status=204,
    lock="call",
    extension=True,
)
async def create_relationship(
    scope: RelationshipScope, user_id: int, body: RelationshipPut
) -> None:
    """Send or accept a friend request, or block a user (`type` 2)."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    if user_id == caller_id:
        raise ApiError(NOT_WITH_ONESELF)
    await runtime.load_users([caller_id, user_id])
    other = runtime.user(user_id)
    mine, theirs = await runtime.metadata.relationships_between(caller_id, user_id)
    if body.type == BLOCKED:
        await _block(scope, user_id, mine, theirs)
        return
    if other.bot:
        raise ApiError(BOTS_ASK_NOBODY)
    if mine is not None and mine.type == FRIEND:
        raise ApiError(FRIENDS_ALREADY)
    if mine is not None and mine.type == OUTGOING:
        return
    if mine is not None and mine.type == INCOMING:
        await _accept_request(scope, mine, theirs)
        return
    await _validate_friend_request(runtime, caller_id, user_id, mine, theirs)
    now = runtime.wall_ms()
    outgoing = Relationship(user_id=caller_id, other_id=user_id, type=OUTGOING, since_ms=now)
    incoming = Relationship(user_id=user_id, other_id=caller_id, type=INCOMING, since_ms=now)
    events: list[Event] = []
    if mine is not None:
        events.append(RelationshipRemove(caller_id, user_id, mine.type, mine.nickname))
    events += [_add_event(runtime, outgoing), _add_event(runtime, incoming, notify=True)]
    await scope.commit(save=[outgoing, incoming], events=events)


async def _validate_friend_request(
    runtime: Runtime,
    caller_id: int,
    user_id: int,
    mine: Relationship | None,
    theirs: Relationship | None,
) -> None:
    """Raise if the caller cannot send a friend request. The error does not reveal a block."""
    if runtime.user(user_id).is_deleted or (theirs is not None and theirs.type == BLOCKED):
        raise ApiError(NO_FRIEND_REQUESTS)
    metadata = runtime.metadata
    own_count, incoming_count, sources, guilds = await asyncio.gather(
        _count_relationships(runtime, caller_id, FRIEND, OUTGOING),
        _count_relationships(runtime, user_id, INCOMING),
        friend_sources(runtime, user_id),
        metadata.shared_guilds(caller_id, user_id, runtime.wall_ms()),
    )
    if own_count >= MAX_RELATIONSHIPS:
        raise ApiError(MAX_FRIENDS)
    if incoming_count >= MAX_RELATIONSHIPS:
        raise ApiError(NO_FRIEND_REQUESTS)
    if guilds and not await is_unsanctioned_in(runtime, caller_id, guilds):
        raise ApiError(NO_FRIEND_REQUESTS, {"reason": "read-only member"})
    if not (
        sources.all
        or (sources.mutual_guilds and guilds)
        or (sources.mutual_friends and await metadata.has_mutual_friend(caller_id, user_id))
    ):
        raise ApiError(NO_FRIEND_REQUESTS)


async def _count_relationships(runtime: Runtime, user_id: int, *types: RelationshipType) -> int:
    counts = Counter(row.type for row in await runtime.metadata.relationships(user_id))
    return sum(counts[kind] for kind in types)


async def _accept_request(
    scope: RelationshipScope, mine: Relationship, theirs: Relationship | None
) -> None:
    """Accept a request. Both users now see each other's presence."""
    runtime, caller_id, user_id = scope.runtime, mine.user_id, mine.other_id
    counts = (_count_relationships(runtime, party_id, FRIEND) for party_id in (caller_id, user_id))
    if max(await asyncio.gather(*counts)) >= MAX_RELATIONSHIPS:
        raise ApiError(MAX_FRIENDS)
    now = runtime.wall_ms()
    mine = replace(mine, type=FRIEND, since_ms=now)
    theirs = Relationship(user_id=user_id, other_id=caller_id, type=FRIEND, since_ms=now)
    events = [_add_event(runtime, mine), _add_event(runtime, theirs, notify=True)]
    await scope.commit(save=[mine, theirs], events=events)


async def _block(
    scope: RelationshipScope, user_id: int, mine: Relationship | None, theirs: Relationship | None
) -> None:
    """Block a user, who only learns that the friendship has ended."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    if mine is not None and mine.type == BLOCKED:
        return
    if await _count_relationships(runtime, caller_id, BLOCKED) >= MAX_RELATIONSHIPS:
        raise ApiError(MAX_FRIENDS)
    after = Relationship(
        user_id=caller_id, other_id=user_id, type=BLOCKED, since_ms=runtime.wall_ms()
    )
    delete: list[Entity] = []
    events: list[Event] = []
    if mine is not None:
        events.append(RelationshipRemove(caller_id, user_id, mine.type, mine.nickname))
    events.append(_add_event(runtime, after))
    if theirs is not None and theirs.type != BLOCKED:
        delete.append(theirs)
        events.append(RelationshipRemove(user_id, caller_id, theirs.type, theirs.nickname))
    events += await hide_presence(runtime, caller_id, user_id)
    step = Step("end_blocked_call", {"user_id": caller_id, "blocked_id": user_id})
    await scope.commit(save=[after], delete=delete, events=events, then=[step])


@operation(runs_on="any_leader")
async def end_blocked_call(scope: SystemScope, user_id: int, blocked_id: int) -> None:
    """End two users' call, unless the block has been lifted."""
    relationship = await scope.runtime.metadata.relationship(user_id, blocked_id)
    if relationship is not None and relationship.type == BLOCKED:
        await end_dm_call(scope.runtime, user_id, blocked_id)


@operation("PATCH", "/users/@me/relationships/{user_id}", status=204, lock="call", extension=True)
async def update_relationship(
    scope: RelationshipScope, user_id: int, body: RelationshipPatch
) -> None:
    """Set a friend's nickname, which only the caller can see."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    mine = await runtime.metadata.relationship(caller_id, user_id)
    if mine is None or mine.type != FRIEND:
        raise ApiError(NOT_FRIENDS)
    if body.nickname is UNSET:
        return
    after = replace(mine, nickname=(body.nickname or "").strip() or None)
    if after != mine:
        await runtime.load_users([user_id])
        rendered = relationship_object(after, runtime.user(user_id))
        await scope.commit(save=[after], events=[RelationshipUpdate(caller_id, rendered)])


@operation(
    "DELETE",
    "/users/@me/relationships/{user_id}",
    rate=Rate(20, per=60),
    lock="call",
    extension=True,
)
async def delete_relationship(scope: RelationshipScope, user_id: int) -> None:
    """Remove a friend, decline or withdraw a request, or unblock a user."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    mine, theirs = await runtime.metadata.relationships_between(caller_id, user_id)
    if mine is None:
        return
    delete: list[Entity] = [mine]
    events: list[Event] = [RelationshipRemove(caller_id, user_id, mine.type, mine.nickname)]
    if mine.type != BLOCKED and theirs is not None and theirs.type != BLOCKED:
        delete.append(theirs)
        events.append(RelationshipRemove(user_id, caller_id, theirs.type, theirs.nickname))
    await scope.commit(delete=delete, events=events)


def _add_event(runtime: Runtime, row: Relationship, *, notify: bool = False) -> RelationshipAdd:
    rendered = relationship_object(row, runtime.user(row.other_id))
    return RelationshipAdd(row.user_id, rendered, notify)
