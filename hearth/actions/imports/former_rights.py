"""Gives a person the roles, overwrites and private threads of the author whom they have claimed."""

from msgspec.structs import replace

from hearth.actions.guilds.channels import overwrite_audits
from hearth.actions.guilds.roles import role_audit
from hearth.actions.messages.in_threads import MOST_MEMBERS, can_join, memberships
from hearth.core.events.base import Event
from hearth.core.events.guilds import ChannelUpdate, GuildMemberUpdate
from hearth.core.events.threads import ThreadMembersUpdate
from hearth.core.models.authors import Claim, FormerAccess, ImportedAuthor
from hearth.core.models.channels import MOST_OVERWRITES, Channel, Overwrite, OverwriteType
from hearth.core.models.claims import AuthorStepped
from hearth.core.models.roles import Role
from hearth.core.permissions import ALL, P, outranks
from hearth.world.scopes import InGuild


def old_roles(here: InGuild, author: ImportedAuthor) -> list[Role]:
    """Return an author's old roles that still exist and can be given, the highest first."""
    roles = (here.snapshot.roles.get(each) for each in {*author.roles} - {here.guild.id})
    return sorted((r for r in roles if r and not r.managed), key=lambda role: -role.position)


async def restore(here: InGuild, author: ImportedAuthor, claim: Claim) -> AuthorStepped:
    """Give what the caller may give, and name the rest. The caller is an administrator."""
    here.require(P.MANAGE_ROLES)
    member, result = here.member_of(claim.user_id), AuthorStepped()
    access = await here.world.directory.former_access(author.id)
    roles: list[Role] = []
    for role in old_roles(here, author):
        if role.id not in member.roles:
            allowed = here.member is None or outranks(here.snapshot, here.member, role)
            (result.given if allowed else result.skipped).append(role.name)
            roles += [role] if allowed else []
    after = replace(member, roles=tuple(sorted((*member.roles, *(each.id for each in roles)))))
    channels = _overwritten(here, claim.user_id, access, result)
    tell: list[Event] = [ChannelUpdate(now) for _, now in channels]
    # Two commits, so that each can be undone like any other. Denials come before the roles.
    if channels:
        await here.commit(
            save=[now for _, now in channels],
            audit=[entry for pair in channels for entry in overwrite_audits(here, *pair)],
            tell=tell,
        )
    if roles:
        audit = [role_audit(member, roles, [])]
        await here.commit(save=[after], audit=audit, tell=[GuildMemberUpdate(after)])
    for each in access:
        if each.thread:
            await _join(here, claim.user_id, each.channel_id, result)
    await here.world.write([replace(claim, restored=not result.skipped)])
    return result


def _overwritten(
    here: InGuild, user_id: int, access: list[FormerAccess], result: AuthorStepped
) -> list[tuple[Channel, Channel]]:
    """Return channels before and after they get the old overwrites. Newer overwrites stay."""
    changed: list[tuple[Channel, Channel]] = []
    for each in access:
        channel = here.snapshot.channels.get(each.channel_id)
        if each.thread or channel is None or any(o.id == user_id for o in channel.overwrites):
            continue
        if len(channel.overwrites) >= MOST_OVERWRITES:
            result.skipped.append(f"#{channel.name}")
            continue
        rule = Overwrite(user_id, OverwriteType.MEMBER, each.allow & ALL, each.deny & ALL)
        changed.append((channel, replace(channel, overwrites=(*channel.overwrites, rule))))
        result.given.append(f"#{channel.name}")
    return changed


async def _join(here: InGuild, user_id: int, thread_id: int, result: AuthorStepped) -> None:
    await here.world.threads.load(here.home, thread_id)
    snapshot = here.home.snapshot or here.snapshot
    thread = snapshot.thread(thread_id)
    if thread is None or user_id in thread.members:
        return
    if len(thread.members) >= MOST_MEMBERS or not can_join(snapshot, thread.channel, [user_id]):
        result.skipped.append(thread.channel.name)
        return
    told = ThreadMembersUpdate(thread_id, added=(user_id,))
    await here.commit(save=memberships(here, thread_id, [user_id]), tell=[told])
    result.given.append(thread.channel.name)
