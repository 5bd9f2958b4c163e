"""Previews a permission change: who would gain or lose access to which channels."""

import asyncio
from collections import ChainMap

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.guilds.channels import synced_channels
from hearth.actions.guilds.roles import require_role_below_caller
from hearth.actions.moderation.member_search import filter_members
from hearth.core.errors import (
    INVALID_ROLE,
    UNKNOWN_CHANNEL,
    UNKNOWN_ROLE,
    ApiError,
    missing_permissions,
)
from hearth.core.guilds.channels import Channel, OverwriteType
from hearth.core.guilds.members import Member, member_object
from hearth.core.guilds.models import Snapshot
from hearth.core.moderation.view_as import (
    PermissionDryRunForm,
    PermissionDryRunObject,
    VisibilityChangeObject,
)
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.visibility import VisibilityIndex, build_visibility, cohort_key, visible_channels
from hearth.runtime.scopes import GuildScope

MAX_SAMPLE_MEMBERS = 20
"""Maximum number of members listed per effect."""

COHORT_BATCH_SIZE = 200
"""Distinct role sets compared before yielding to the event loop."""


class _Group(Struct):
    """Members who gain the same channels, or lose the same ones."""

    count: int = 0
    sample: list[Member] = []
    has_caller: bool = False


_Groups = dict[int, _Group]
"""Groups keyed by their channel bitmask."""


@operation("POST", "/guilds/{guild_id}/permissions/dry-run", rate=Rate(20, per=10), extension=True)
async def dry_run_permissions(
    scope: GuildScope, body: PermissionDryRunForm
) -> PermissionDryRunObject:
    """Preview who would gain or lose channel visibility. Requires MANAGE_ROLES.

    Nothing is saved. Channels that the caller cannot currently view are omitted.
    """
    # Threads inherit from their channels, so they need no separate entries.
    before = replace(scope.snapshot, threads={}, archived={})
    changed: dict[int, Member] = {}
    if body.change in ("overwrites", "sync"):
        after = _simulate_overwrites(scope, before, body)
    else:
        after = _simulate_role_change(scope, before, body, changed)
    # The visibility of capped bots depends on their sponsors' roles.
    members = ChainMap(changed, before.members)
    visibility = build_visibility(before), build_visibility(replace(after, members=members))
    gains, losses = await _diff_visibility(scope, *visibility, changed)
    return PermissionDryRunObject(
        gains=await _build_effects(scope, visibility[0], gains),
        losses=await _build_effects(scope, visibility[0], losses),
    )


def _simulate_role_change(
    scope: GuildScope, before: Snapshot, body: PermissionDryRunForm, changed: dict[int, Member]
) -> Snapshot:
    """Return the snapshot after a role change, and add modified members to `changed`."""
    scope.require(P.MANAGE_ROLES)
    role = scope.get_role(body.role_id or 0, UNKNOWN_ROLE)
    require_role_below_caller(scope, role)
    if body.change == "role":
        roles = before.roles | {role.id: replace(role, permissions=body.permissions or 0)}
        return replace(before, roles=roles)
    if role.id == scope.guild.id:
        raise ApiError(INVALID_ROLE)
    if body.change == "delete_role":
        # Members can keep the ID: it has no effect without the role and its overwrites.
        rule = role.id, OverwriteType.ROLE
        channels = {
            id: replace(
                channel, overwrites=tuple(o for o in channel.overwrites if (o.id, o.type) != rule)
            )
            for id, channel in before.channels.items()
        }
        roles = {id: other for id, other in before.roles.items() if id != role.id}
        return replace(before, roles=roles, channels=channels)
    for member in filter(None, map(before.members.get, body.user_ids or ())):
        role_ids = (
            {*member.roles, role.id} if body.change == "give_role" else {*member.roles} - {role.id}
        )
        changed[member.user_id] = replace(member, roles=tuple(sorted(role_ids)))
    return before


def _simulate_overwrites(
    scope: GuildScope, before: Snapshot, body: PermissionDryRunForm
) -> Snapshot:
    """Return the snapshot with new overwrites on a channel and the channels synced to it."""
    channel = _get_visible_channel(scope, body.channel_id)
    if not scope.permissions_in(channel) & P.MANAGE_ROLES:
        raise missing_permissions(P.MANAGE_ROLES)
    if body.change == "sync":
        overwrites = _get_visible_channel(scope, body.parent_id).overwrites
    else:
        wanted = {other.id: other.to_overwrite() for other in body.permission_overwrites or ()}
        overwrites = tuple(wanted.values())
    changed = [channel, *synced_channels(before, channel)]
    channels = {other.id: replace(other, overwrites=overwrites) for other in changed}
    return replace(before, channels={**before.channels, **channels})


def _get_visible_channel(scope: GuildScope, channel_id: int | None) -> Channel:
    """Return a guild channel. Hidden channels are reported as unknown."""
    channel = scope.snapshot.channels.get(channel_id or 0)
    if channel is None or not scope.permissions_in(channel) & P.VIEW_CHANNEL:
        raise ApiError(UNKNOWN_CHANNEL)
    return channel


async def _diff_visibility(
    scope: GuildScope, before: VisibilityIndex, after: VisibilityIndex, changed: dict[int, Member]
) -> tuple[_Groups, _Groups]:
    """Return the groups that gain and lose channels. Each cohort is evaluated once."""
    guild, caller = scope.guild, scope.member
    visible = (
        before.all_channels
        if caller is None
        else visible_channels(before, caller.roles, caller.user_id)
    )
    gains: _Groups = {}
    losses: _Groups = {}
    known: dict[object, list[_Group]] = {}
    individual_ids = after.special_users | changed.keys() | {scope.caller.user_id}

    def groups_of(member: Member) -> list[_Group]:
        user_id = member.user_id
        visible_before = visible_channels(before, member.roles, user_id) & visible
        visible_after = (
            visible_channels(after, changed.get(user_id, member).roles, user_id) & visible
        )
        moved = (gains, visible_after & ~visible_before), (losses, visible_before & ~visible_after)
        matching_groups = [groups.setdefault(bits, _Group()) for groups, bits in moved if bits]
        for group in matching_groups:
            group.has_caller |= user_id == scope.caller.user_id
        return matching_groups

    async for batch in filter_members(scope, ()):
        for member in batch:
            key = (
                member.user_id
                if member.user_id in individual_ids
                else cohort_key(before, guild, member)
            )
            groups = known.get(key)
            if groups is None:
                groups = known[key] = groups_of(member)
                if len(known) % COHORT_BATCH_SIZE == 0:
                    await asyncio.sleep(0)
            for group in groups:
                group.count += 1
                if group.count <= MAX_SAMPLE_MEMBERS:
                    group.sample.append(member)
    return gains, losses


async def _build_effects(
    scope: GuildScope, visibility: VisibilityIndex, groups: _Groups
) -> list[VisibilityChangeObject]:
    """Return one effect for each set of channels that affects the same members."""
    channels: dict[tuple[int, ...], list[str]] = {}
    for index, channel_id in enumerate(visibility.channel_ids):
        if affected := tuple(bits for bits in groups if bits >> index & 1):
            channels.setdefault(affected, []).append(str(channel_id))
            await asyncio.sleep(0)
    effects: list[VisibilityChangeObject] = []
    for affected, channel_ids in channels.items():
        batch = [groups[bits] for bits in affected]
        first = [member for group in batch[:MAX_SAMPLE_MEMBERS] for member in group.sample][
            :MAX_SAMPLE_MEMBERS
        ]
        effect = VisibilityChangeObject(
            channel_ids=channel_ids,
            count=sum(group.count for group in batch),
            members=[member_object(item, scope.aggregate.user(item.user_id)) for item in first],
            includes_you=any(group.has_caller for group in batch),
        )
        effects.append(effect)
        await asyncio.sleep(0)
    return sorted(effects, key=lambda effect: -effect.count)
