"""Reads from the audit log which restrictions applied when a delayed text was written."""

from typing import Any, NamedTuple

import msgspec
from msgspec.structs import replace

from hearth.actions.imports.bridge.link import ChannelLink
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import Overwrite
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.ids import raw_id
from hearth.core.imports.sanitize import as_timestamp_ms

MAX_ENTRIES = 1000

_TIMEOUT_ACTIONS = (
    AuditAction.MEMBER_UPDATE,
    AuditAction.AUTO_MODERATION_USER_COMMUNICATION_DISABLED,
)
_OVERWRITE_ACTIONS = (
    AuditAction.CHANNEL_OVERWRITE_CREATE,
    AuditAction.CHANNEL_OVERWRITE_UPDATE,
    AuditAction.CHANNEL_OVERWRITE_DELETE,
)


class _Change(NamedTuple):
    key: str
    old: Any
    new: Any
    options: dict[str, str]


class History:
    """A guild at an earlier time. A field without an audit entry keeps its current value."""

    def __init__(self, link: ChannelLink, at_ms: int) -> None:
        self._link = link
        self._at_ms = at_ms

    async def _list_changes(self, target_id: int, *actions: AuditAction) -> list[_Change]:
        """Return an object's later changes, newest first."""
        after = raw_id(self._at_ms + 1) - 1
        entries = await self._link.runtime.metadata.audit_entries(
            self._link.guild_id, MAX_ENTRIES, after=after, target_id=target_id
        )
        changes: list[_Change] = []
        for entry in reversed(entries):
            if entry.action_type in actions:
                options = msgspec.json.decode(entry.options or b"{}")
                changes += (
                    _Change(each["key"], each.get("old_value"), each.get("new_value"), options)
                    for each in msgspec.json.decode(entry.changes or b"[]")
                )
        return changes

    async def _load_value(
        self, target_id: int, key: str, current: Any, *actions: AuditAction
    ) -> Any:
        """Return a field's value, in the form of the API."""
        values = [c.old for c in await self._list_changes(target_id, *actions) if c.key == key]
        return values[-1] if values else current

    async def was_locked(self, thread_id: int) -> bool:
        """Return whether a thread that is locked now was locked then."""
        return bool(await self._load_value(thread_id, "locked", True, AuditAction.THREAD_UPDATE))

    async def was_timed_out(self, user_id: int) -> bool:
        """Return whether a user who is timed out now was timed out then."""
        key = "communication_disabled_until"
        until = await self._load_value(user_id, key, msgspec.UNSET, *_TIMEOUT_ACTIONS)
        return until is msgspec.UNSET or (as_timestamp_ms(until) or 0) > self._at_ms

    async def rewind_member(self, member: Member) -> Member:
        """Return a member with the roles that they had."""
        roles = {*member.roles}
        for change in await self._list_changes(member.user_id, AuditAction.MEMBER_ROLE_UPDATE):
            if change.key == "$add":
                roles -= {int(role["id"]) for role in change.new}
            else:
                roles |= {int(role["id"]) for role in change.new}
        existing = (await self._link.load_snapshot()).roles
        return replace(member, roles=tuple(roles.intersection(existing)))

    async def rewind_permissions(self, snapshot: Snapshot) -> Snapshot:
        """Return a snapshot with the channel's earlier overwrites, and the earlier @everyone."""
        channel = snapshot.channels[self._link.id]
        rules = {each.id: each for each in channel.overwrites}
        for change in await self._list_changes(channel.id, *_OVERWRITE_ACTIONS):
            blank = Overwrite(int(change.options["id"]), int(change.options["type"]))
            rule = rules.get(blank.id, blank)
            rules[rule.id] = replace(rule, **{change.key: int(change.old or 0)})
        channel = replace(channel, overwrites=tuple(rules.values()))
        role = snapshot.roles[self._link.guild_id]
        bits = await self._load_value(
            role.id, "permissions", role.permissions, AuditAction.ROLE_UPDATE
        )
        return replace(
            snapshot,
            channels={**snapshot.channels, channel.id: channel},
            roles=snapshot.roles | {role.id: replace(role, permissions=int(bits or 0))},
        )
