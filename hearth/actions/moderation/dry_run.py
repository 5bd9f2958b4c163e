"""Tries a change of permissions without saving it: who gains and loses sight of which channels."""

import asyncio
from collections import ChainMap
from typing import cast

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.guilds.channels import synced_channels
from hearth.actions.guilds.roles import may_change
from hearth.actions.moderation.roster import matching
from hearth.core.errors import INVALID_ROLE, UNKNOWN_CHANNEL, UNKNOWN_ROLE, Refused, lacking
from hearth.core.limits import Rate
from hearth.core.models.channels import Channel, OverwriteType
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Member, member_object
from hearth.core.models.sight import DryRun, DryRunObject, EffectObject
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.visibility import Views, cohort_key, sight, tables
from hearth.world.scopes import InGuild

MOST_NAMED = 20
"""Maximum members that an effect names."""

COHORTS_AT_ONCE = 200
"""Number of new sets of roles that are compared in one step of the event loop."""


class _Group(Struct):
    """Members who gain the same channels, or lose the same ones."""

    count: int = 0
    first: list[Member] = []
    has_caller: bool = False


_Groups = dict[int, _Group]
"""Groups by their set of channels, as bits of the views."""


@operation("POST", "/guilds/{guild_id}/permissions/dry-run", rate=Rate(20, per=10))
async def dry_run_permissions(here: InGuild, body: DryRun) -> DryRunObject:
    """Return who would gain and lose sight of channels by a change. Needs MANAGE_ROLES.

    Nothing is saved. The reply leaves out the channels that the caller does not see now.
    """
    # Threads follow their channels, so they need no lines of their own.
    before = replace(here.snapshot, threads={}, archived={})
    changed: dict[int, Member] = {}
    if body.change in ("overwrites", "sync"):
        after = _with_overwrites(here, before, body)
    else:
        after = _with_role(here, before, body, changed)
    # The views of capped bots read the roles of their sponsors.
    members = cast("dict[int, Member]", ChainMap(changed, before.members))
    views = tables(before), tables(replace(after, members=members))
    gains, losses = await _compare(here, *views, changed)
    return DryRunObject(
        gains=await _effects(here, views[0], gains), losses=await _effects(here, views[0], losses)
    )


def _with_role(
    here: InGuild, before: Snapshot, body: DryRun, changed: dict[int, Member]
) -> Snapshot:
    """Return the guild after a change of a role. Members with other roles go into `changed`."""
    here.require(P.MANAGE_ROLES)
    role = here.role(body.role_id or 0, UNKNOWN_ROLE)
    may_change(here, role)
    if body.change == "role":
        roles = before.roles | {role.id: replace(role, permissions=body.permissions or 0)}
        return replace(before, roles=roles)
    if role.id == here.guild.id:
        raise Refused(INVALID_ROLE)
    if body.change == "delete_role":
        # Members can keep the ID: it has no effect without the role and its overwrites.
        rule = role.id, OverwriteType.ROLE
        channels = {
            id: replace(one, overwrites=tuple(o for o in one.overwrites if (o.id, o.type) != rule))
            for id, one in before.channels.items()
        }
        roles = {id: each for id, each in before.roles.items() if id != role.id}
        return replace(before, roles=roles, channels=channels)
    for member in filter(None, map(before.members.get, body.user_ids or ())):
        held = (
            {*member.roles, role.id} if body.change == "give_role" else {*member.roles} - {role.id}
        )
        changed[member.user_id] = replace(member, roles=tuple(sorted(held)))
    return before


def _with_overwrites(here: InGuild, before: Snapshot, body: DryRun) -> Snapshot:
    """Return the guild after a channel, and those synced with it, got other overwrites."""
    channel = _seen(here, body.channel_id)
    if not here.permissions_in(channel) & P.MANAGE_ROLES:
        raise lacking(P.MANAGE_ROLES)
    if body.change == "sync":
        overwrites = _seen(here, body.parent_id).overwrites
    else:
        wanted = {each.id: each.overwrite() for each in body.permission_overwrites or ()}
        overwrites = tuple(wanted.values())
    changed = [channel, *synced_channels(before, channel)]
    channels = {each.id: replace(each, overwrites=overwrites) for each in changed}
    return replace(before, channels=before.channels | channels)


def _seen(here: InGuild, channel_id: int | None) -> Channel:
    """Return a channel of the guild. A hidden one is as unknown as one that does not exist."""
    channel = here.snapshot.channels.get(channel_id or 0)
    if channel is None or not here.permissions_in(channel) & P.VIEW_CHANNEL:
        raise Refused(UNKNOWN_CHANNEL)
    return channel


async def _compare(
    here: InGuild, before: Views, after: Views, changed: dict[int, Member]
) -> tuple[_Groups, _Groups]:
    """Return the groups that gain channels and those that lose some. Each cohort is asked once."""
    guild, caller = here.guild, here.member
    shown = before.everything if caller is None else sight(before, caller.roles, caller.user_id)
    gains: _Groups = {}
    losses: _Groups = {}
    known: dict[object, list[_Group]] = {}
    apart = after.alone | changed.keys() | {here.who.user_id}

    def groups_of(member: Member) -> list[_Group]:
        user_id = member.user_id
        had = sight(before, member.roles, user_id) & shown
        has = sight(after, changed.get(user_id, member).roles, user_id) & shown
        moved = (gains, has & ~had), (losses, had & ~has)
        found = [groups.setdefault(bits, _Group()) for groups, bits in moved if bits]
        for group in found:
            group.has_caller |= user_id == here.who.user_id
        return found

    async for some in matching(here, ()):
        for member in some:
            key = member.user_id if member.user_id in apart else cohort_key(before, guild, member)
            groups = known.get(key)
            if groups is None:
                groups = known[key] = groups_of(member)
                if len(known) % COHORTS_AT_ONCE == 0:
                    await asyncio.sleep(0)
            for group in groups:
                group.count += 1
                if group.count <= MOST_NAMED:
                    group.first.append(member)
    return gains, losses


async def _effects(here: InGuild, views: Views, groups: _Groups) -> list[EffectObject]:
    """Return one effect for each set of channels that concerns the same members."""
    channels: dict[tuple[int, ...], list[str]] = {}
    for index, channel_id in enumerate(views.channel_ids):
        if concerned := tuple(bits for bits in groups if bits >> index & 1):
            channels.setdefault(concerned, []).append(str(channel_id))
            await asyncio.sleep(0)
    found: list[EffectObject] = []
    for concerned, channel_ids in channels.items():
        some = [groups[bits] for bits in concerned]
        first = [member for group in some[:MOST_NAMED] for member in group.first][:MOST_NAMED]
        effect = EffectObject(
            channel_ids=channel_ids,
            count=sum(group.count for group in some),
            members=[member_object(each, here.home.user(each.user_id)) for each in first],
            includes_you=any(group.has_caller for group in some),
        )
        found.append(effect)
        await asyncio.sleep(0)
    return sorted(found, key=lambda effect: -effect.count)
