"""Lifts one of the restrictions that a restore has kept in a guild.

A value goes back to the backup's only if nobody has changed it since, so a retry changes nothing.
"""

from collections.abc import Awaitable, Callable, Sequence
from typing import Any, TypeVar

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.guilds.member_refresh import refresh_holds
from hearth.actions.guilds.members import member_audit_changes
from hearth.actions.guilds.memberships import begin_memberships
from hearth.actions.guilds.roles import role_audit, role_audit_changes
from hearth.actions.moderation.automod_rules import commit_rule
from hearth.actions.moderation.undo.restore_members import rejoin_threads
from hearth.actions.threads.update import thread_audit
from hearth.core.backups.restrictions import KeptRestriction, Removal, from_columns, with_columns
from hearth.core.bots.commands.events import CommandIndexUpdate
from hearth.core.commits import Entity
from hearth.core.community.role_menus.models import RoleMenu
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import Channel, Overwrite
from hearth.core.guilds.events import (
    ChannelUpdate,
    GuildBanRemove,
    GuildMemberAdd,
    GuildMemberUpdate,
    GuildRoleCreate,
    GuildRoleUpdate,
    GuildUpdate,
)
from hearth.core.guilds.member_overwrites import with_access
from hearth.core.guilds.members import Member
from hearth.core.guilds.roles import Role
from hearth.core.moderation.events import RuleUpdated
from hearth.core.oauth.events import GuildIntegrationsUpdate
from hearth.core.oauth.integrations import Integration
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.threads.events import ThreadUpdate
from hearth.core.voice.events import VoiceStateUpdate
from hearth.core.webhooks.events import WebhooksUpdate
from hearth.core.webhooks.models import Webhook
from hearth.runtime.moderation.offboarding import pardon
from hearth.runtime.scopes import AuditDraft, GuildScope

T = TypeVar("T", bound=Struct)

_RESTORED = FieldChange("restored", None, True)


@operation(lock="batches")
async def lift_guild_restriction(scope: GuildScope, body: KeptRestriction) -> bool:
    """Give back what the backup allowed. Return False if a later change has replaced it."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    return await _LIFTS[body.kind](scope, body)


def _reverted(current: T, restriction: KeptRestriction) -> T:
    """Return an entity with the backup's value in each field that still has the kept one."""
    kept = with_columns(current, msgspec.json.decode(restriction.kept))
    backup = with_columns(current, msgspec.json.decode(restriction.backup))
    values: dict[str, Any] = {}
    for name in current.__struct_fields__:
        now, kept_value, backup_value = (getattr(each, name) for each in (current, kept, backup))
        if now == kept_value:
            values[name] = backup_value
        elif isinstance(current, Channel) and name == "overwrites":
            values[name] = _revert_overwrites(now, kept_value, backup_value)
        elif isinstance(current, Member) and name == "roles":
            added, removed = {*backup_value} - {*kept_value}, {*kept_value} - {*backup_value}
            values[name] = tuple(sorted({*now, *added} - removed))
    return replace(current, **values)


def _revert_overwrites(*versions: Sequence[Overwrite]) -> tuple[Overwrite, ...]:
    now, kept, backup = ({each.id: each for each in version} for version in versions)
    chosen = (backup.get(id) if now.get(id) == kept.get(id) else now.get(id) for id in now | backup)
    return tuple(filter(None, chosen))


async def _save(
    scope: GuildScope, old: Entity | None, new: Entity, audit: AuditDraft, *events: Event
) -> bool:
    if new == old:
        return False
    await scope.commit(save=[new], audit=[audit], events=events, recorded=True)
    return True


async def _readmit(scope: GuildScope, restriction: KeptRestriction) -> bool:
    """End a ban, and bring a removed member back with their roles, channels and threads."""
    runtime, user_id = scope.runtime, restriction.user_id or 0
    bans = await runtime.metadata.bans_for_users(scope.guild.id, [user_id])
    if bans and msgspec.json.decode(restriction.kept) != {"id": bans[0].id}:
        return False
    if await runtime.metadata.deleted_user_ids([user_id]):
        return False
    removal = msgspec.json.decode(restriction.backup, type=Removal)
    returns = removal.member is not None and user_id not in scope.snapshot.members
    if not (bans or returns):
        return False
    # Other processes need the user for the events.
    await runtime.load_users([user_id])
    scope.publish((), save=[scope.aggregate.user(user_id)])
    save: list[Entity] = []
    events: list[Event] = [*map(GuildBanRemove, bans)]
    audit = [AuditDraft(AuditAction.MEMBER_BAN_REMOVE, user_id) for _ in bans]
    if returns:
        await _add_membership(scope, removal, save, events)
        audit.append(AuditDraft(AuditAction.MEMBER_UPDATE, user_id, [_RESTORED]))
    extra = await pardon(runtime, scope.snapshot, save, {user_id})
    joining = [each for each in save if isinstance(each, Member)]
    events += map(GuildMemberAdd, joining)
    async with begin_memberships(scope, joining, is_undo=True) as admission:
        await scope.commit(
            save=[*save, *extra.save],
            delete=bans,
            store_only=[*extra.store_only, *admission.entries],
            audit=audit,
            events=[*events, *extra.events],
            recorded=True,
            is_restoration=True,
        )
    if returns:
        await rejoin_threads(scope, {user_id: removal.thread_ids})
    return True


async def _add_membership(
    scope: GuildScope, removal: Removal, save: list[Entity], events: list[Event]
) -> None:
    role_ids = {*scope.snapshot.roles}
    if removal.role is not None:
        role = from_columns(Role, removal.role | {"icon": None})
        role_ids.add(role.id)
        save.append(role)
        events.append(GuildRoleCreate(role))
    if removal.integration is not None:
        save.append(from_columns(Integration, removal.integration))
        events.append(GuildIntegrationsUpdate())
    member = from_columns(Member, removal.member or {})
    member = replace(member, roles=tuple(id for id in member.roles if id in role_ids))
    member = await refresh_holds(scope, member)
    save.append(member)
    channels: dict[int, Channel] = {}
    for channel_id, overwrite in removal.overwrites:
        if channel := channels.get(channel_id) or scope.snapshot.channels.get(channel_id):
            channels[channel_id] = with_access(channel, overwrite)
    save += channels.values()
    events += map(ChannelUpdate, channels.values())


async def _lift_member(scope: GuildScope, restriction: KeptRestriction) -> bool:
    if (old := scope.snapshot.members.get(restriction.user_id or 0)) is None:
        return False
    new = scope.snapshot.without_deleted_roles(_reverted(old, restriction))
    new = await refresh_holds(scope, new)
    events: list[Event] = [GuildMemberUpdate(new)]
    if state := scope.snapshot.voice_states.get(new.user_id):
        events.append(VoiceStateUpdate(state, state.channel_id))
    audit = AuditDraft(AuditAction.MEMBER_UPDATE, new.user_id, member_audit_changes(old, new))
    if new.roles != old.roles:
        roles = scope.snapshot.roles
        added = [roles[id] for id in new.roles if id not in old.roles]
        removed = [roles[id] for id in old.roles if id in roles and id not in new.roles]
        audit = role_audit(new, added, removed)
    return await _save(scope, old, new, audit, *events)


async def _lift_guild(scope: GuildScope, restriction: KeptRestriction) -> bool:
    new = _reverted(scope.guild, restriction)
    if new.owner_id not in scope.snapshot.members:
        return False
    if new.owner_id != scope.guild.owner_id:
        # The operator's choice is final, or an owner in between could take the guild back.
        await scope.runtime.write([], await scope.runtime.metadata.list_owner_actions(new.id))
    audit = AuditDraft(AuditAction.GUILD_UPDATE, new.id, [_RESTORED])
    return await _save(scope, scope.guild, new, audit, GuildUpdate())


async def _lift_role(scope: GuildScope, restriction: KeptRestriction) -> bool:
    if (old := scope.snapshot.roles.get(restriction.target_id or 0)) is None:
        return False
    new = _reverted(old, restriction)
    audit = AuditDraft(AuditAction.ROLE_UPDATE, new.id, role_audit_changes(old, new))
    return await _save(scope, old, new, audit, GuildRoleUpdate(new))


async def _lift_role_order(scope: GuildScope, restriction: KeptRestriction) -> bool:
    kept = msgspec.json.decode(restriction.kept, type=dict[int, int])
    backup = msgspec.json.decode(restriction.backup, type=dict[int, int])
    roles = [role for role in scope.snapshot.roles.values() if role.id in kept]
    if any(role.position != kept[role.id] for role in roles):
        return False
    moved = [replace(role, position=backup[role.id]) for role in roles]
    audit = AuditDraft(AuditAction.GUILD_UPDATE, scope.guild.id, [_RESTORED])
    events = [*map(GuildRoleUpdate, moved)]
    await scope.commit(save=moved, audit=[audit], events=events, recorded=True)
    return True


async def _lift_channel(scope: GuildScope, restriction: KeptRestriction) -> bool:
    channel_id = restriction.target_id or 0
    threads = await scope.runtime.metadata.threads(scope.guild.id, [channel_id])
    if (old := threads[0].channel if threads else scope.snapshot.channels.get(channel_id)) is None:
        return False
    new = _reverted(old, restriction)
    if new.is_thread:
        events = [ThreadUpdate(new.id)] if new.id in scope.snapshot.threads else []
        return await _save(scope, old, new, thread_audit(old, new), *events)
    audit = AuditDraft(AuditAction.CHANNEL_UPDATE, new.id, [_RESTORED], channel=new)
    return await _save(scope, old, new, audit, ChannelUpdate(new))


async def _rejoin_thread(scope: GuildScope, restriction: KeptRestriction) -> bool:
    user_id = restriction.user_id or 0
    await rejoin_threads(scope, {user_id: [restriction.target_id or 0]})
    return user_id in scope.snapshot.members


async def _lift_onboarding(scope: GuildScope, restriction: KeptRestriction) -> bool:
    old = await scope.runtime.metadata.welcome_settings(scope.guild.id)
    if old is None or (new := _reverted(old, restriction)) == old:
        return False
    audit = AuditDraft(AuditAction.GUILD_UPDATE, scope.guild.id, [_RESTORED])
    await scope.commit(store_only=[new], audit=[audit], events=[GuildUpdate()], recorded=True)
    return True


async def _lift_role_menu(scope: GuildScope, restriction: KeptRestriction) -> bool:
    old = scope.snapshot.role_menus.get(restriction.target_id or 0)
    if restriction.kept == "null":
        new = old or from_columns(RoleMenu, msgspec.json.decode(restriction.backup))
    elif old is None:
        return False
    else:
        new = _reverted(old, restriction)
    audit = AuditDraft(AuditAction.GUILD_UPDATE, scope.guild.id, [_RESTORED])
    return await _save(scope, old, new, audit)


async def _lift_automod(scope: GuildScope, restriction: KeptRestriction) -> bool:
    """Revert a rule. One that the backup lacks is turned off, so that its words aren't lost."""
    if (old := scope.snapshot.automod_rules.get(restriction.target_id or 0)) is None:
        return False
    is_new = restriction.backup == "null"
    new = replace(old, enabled=False) if is_new else _reverted(old, restriction)
    if new != old:
        action = AuditAction.AUTO_MODERATION_RULE_UPDATE
        await commit_rule(scope, old, new, action, RuleUpdated(new))
    return new != old


async def _lift_command(scope: GuildScope, restriction: KeptRestriction) -> bool:
    rows = await scope.runtime.metadata.list_command_permissions(scope.guild.id)
    if (old := next((row for row in rows if row.id == restriction.target_id), None)) is None:
        return False
    is_new = restriction.backup == "null"
    if is_new and old != with_columns(old, msgspec.json.decode(restriction.kept)):
        return False
    new = old if is_new else _reverted(old, restriction)
    if not is_new and new == old:
        return False
    await scope.commit(
        store_only=[] if is_new else [new],
        delete=[old] if is_new else [],
        audit=[AuditDraft(AuditAction.GUILD_UPDATE, scope.guild.id, [_RESTORED])],
        events=[CommandIndexUpdate()],
        recorded=True,
    )
    return True


async def _restore_integration(scope: GuildScope, restriction: KeptRestriction) -> bool:
    new = from_columns(Integration, msgspec.json.decode(restriction.backup))
    if new.bot_id in scope.snapshot.integrations:
        return False
    if await scope.runtime.metadata.bot_application(new.bot_id) is None:
        return False
    audit = AuditDraft(AuditAction.INTEGRATION_CREATE, new.application_id, [_RESTORED])
    return await _save(scope, None, new, audit, GuildIntegrationsUpdate(), CommandIndexUpdate())


async def _restore_webhook(scope: GuildScope, restriction: KeptRestriction) -> bool:
    new = from_columns(Webhook, msgspec.json.decode(restriction.backup))
    channel = scope.snapshot.channels.get(new.channel_id)
    if channel is None or new.id in scope.snapshot.webhooks:
        return False
    # The deletion of an account erases the sanction that would pause its webhooks.
    if await scope.runtime.metadata.deleted_user_ids([new.user_id or 0]):
        return False
    audit = AuditDraft(AuditAction.WEBHOOK_CREATE, new.id, [_RESTORED], channel=channel)
    return await _save(scope, None, new, audit, WebhooksUpdate(new.channel_id))


_LIFTS: dict[str, Callable[[GuildScope, KeptRestriction], Awaitable[bool]]] = {
    "ban": _readmit,
    "kick": _readmit,
    "departure": _readmit,
    "owner": _lift_guild,
    "sanction": _lift_member,
    "member_roles": _lift_member,
    "role": _lift_role,
    "role_order": _lift_role_order,
    "channel": _lift_channel,
    "thread_member": _rejoin_thread,
    "community": _lift_guild,
    "onboarding": _lift_onboarding,
    "role_menu": _lift_role_menu,
    "automod": _lift_automod,
    "command": _lift_command,
    "integration": _restore_integration,
    "webhook": _restore_webhook,
}
