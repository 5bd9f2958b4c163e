"""Records the commits of moderators with everything that an undo needs.

`InGuild.commit` calls this for each commit with an audit entry, so no operation can forget it.
"""

from collections import defaultdict
from collections.abc import Sequence

from msgspec.structs import replace

from hearth.core.commits import Noun
from hearth.core.effects import Pair, Part, effects_of
from hearth.core.models.audit import AuditEntry
from hearth.core.models.bans import Ban
from hearth.core.models.channels import Channel
from hearth.core.models.guilds import Guild, Snapshot
from hearth.core.models.members import Member
from hearth.core.models.roles import Role
from hearth.core.models.undo import (
    DeletedChannel,
    Effect,
    KeptBlob,
    KeptMember,
    MembersRemoved,
    ModeratorAction,
)
from hearth.core.personal_access import revocations
from hearth.world.world import World

AGAINST_ONE = frozenset({20, 22, 23, 24, 25})
"""Types of audit entries that make one action for each user: kick, ban, unban, change, roles."""

AS_A_WHOLE = frozenset({10, 11, 12, 13, 14, 15, 21, 30, 31, 32, 112})
"""Types whose commit is one action: channels, overwrites, prune, roles, a deleted thread."""


async def record_commit(
    world: World,
    before: Snapshot,
    entries: Sequence[AuditEntry],
    save: Sequence[Noun],
    delete: Sequence[Noun],
) -> list[Noun]:
    """Return the rows that make a commit undoable. An action has the ID of its first entry."""
    entries = [each for each in entries if each.action_type in AGAINST_ONE | AS_A_WHOLE]
    if not entries:
        return []
    pairs: list[Pair] = [(_now(before, each), each) for each in save if isinstance(each, Part)]
    pairs += [(each, None) for each in delete if isinstance(each, Part)]
    if entries[0].action_type in AS_A_WHOLE:
        if any(_is_role_of_bot(pair) for pair in pairs):
            return []  # A bot came or left, which only its owner can repeat.
        return await record(world, _action(entries[0]), pairs)
    of_user: defaultdict[int, list[Pair]] = defaultdict(list)
    for pair in pairs:
        if isinstance(one := pair[0] or pair[1], Member | Ban):
            of_user[one.user_id].append(pair)
    rows: list[Noun] = []
    for entry in entries:
        own_profile = entry.action_type == 24 and entry.target_id == entry.user_id
        if entry.action_type in AGAINST_ONE and not own_profile:
            rows += await record(world, _action(entry), of_user.pop(entry.target_id or 0, ()))
    return rows


async def record(world: World, action: ModeratorAction, pairs: Sequence[Pair]) -> list[Noun]:
    """Return an action with the effects of `pairs`, and what is kept for it; or nothing."""
    effects = tuple([await _with_losses(world, action, each) for each in effects_of(pairs)])
    if not effects:
        return []
    rows: list[Noun] = [replace(action, effects=effects)]
    paths: list[str] = []
    for pair in pairs:
        match pair:
            case Channel() as channel, None:
                rows.append(DeletedChannel(channel_id=channel.id, action_id=action.id))
            case Member() as member, None if not world.user(member.user_id).bot:
                guild_id, user_id = member.guild_id, member.user_id
                rows.append(
                    KeptMember(
                        action_id=action.id, guild_id=guild_id, user_id=user_id, member=member
                    )
                )
                has = {"avatars": member.avatar, "banners": member.banner}
                paths += [f"guilds/{guild_id}/users/{user_id}/{of}" for of in has if has[of]]
            case Role() as role, after if role.icon and role.icon != getattr(after, "icon", None):
                paths.append(icon_path(role.id))
            case _:
                pass
    assets = filter(None, [await world.directory.asset(path) for path in paths])
    return rows + [
        KeptBlob(action_id=action.id, name=a.path, blob=a.blob, user_id=a.user_id, asset=a)
        for a in assets
    ]


async def _with_losses(world: World, action: ModeratorAction, effect: Effect) -> Effect:
    """Add the threads, also archived ones, and the personal access that removed members lose."""
    if not isinstance(effect, MembersRemoved):
        return effect
    joined = await world.directory.threads_joined_by(action.guild_id, effect.user_ids)
    snapshot = (await world.home(action.guild_id)).snapshot
    lost = revocations(snapshot.channels.values() if snapshot else (), {*effect.user_ids})
    return replace(effect, threads=tuple(joined), overwrites=tuple(lost))


def icon_path(role_id: int) -> str:
    """Return the path of the `Asset` of a role's icon."""
    return f"role-icons/{role_id}"


def _action(entry: AuditEntry) -> ModeratorAction:
    return ModeratorAction(
        id=entry.id,
        guild_id=entry.guild_id,
        user_id=entry.user_id,
        action_type=entry.action_type,
        target_id=entry.target_id,
        reason=entry.reason,
    )


def _now(snapshot: Snapshot, part: Part) -> Part | None:
    """Return the state of an object before it is saved. A saved ban is always new."""
    match part:
        case Guild():
            return snapshot.guild
        case Channel():
            return snapshot.channels.get(part.id)
        case Role():
            return snapshot.roles.get(part.id)
        case Member():
            return snapshot.members.get(part.user_id)
        case Ban():
            return None


def _is_role_of_bot(pair: Pair) -> bool:
    """Return whether the role of a bot is created or deleted."""
    one = pair[0] or pair[1]
    return None in pair and isinstance(one, Role) and one.managed
