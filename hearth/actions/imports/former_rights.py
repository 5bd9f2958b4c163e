"""Gives a person the roles, overwrites and private threads of the author whom they have claimed."""

from collections.abc import Iterable

from msgspec.structs import replace

from hearth.actions.guilds.channels import overwrite_audits
from hearth.actions.guilds.roles import role_audit
from hearth.actions.messages.in_threads import MOST_MEMBERS, can_join, memberships
from hearth.core.events.guilds import ChannelUpdate, GuildMemberUpdate
from hearth.core.events.threads import ThreadMembersUpdate
from hearth.core.models.authors import Claim, FormerAccess, ImportedAuthor
from hearth.core.models.channels import MOST_OVERWRITES, Channel, Overwrite, OverwriteType
from hearth.core.models.claims import AuthorStepped
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Member
from hearth.core.models.roles import Role
from hearth.core.permissions import ALL, P, outranks
from hearth.world.scopes import InGuild


def old_roles(here: InGuild, author: ImportedAuthor) -> list[Role]:
    """Return an author's old roles that still exist and can be given, the highest first."""
    roles = (here.snapshot.roles.get(each) for each in {*author.roles} - {here.guild.id})
    return sorted((r for r in roles if r and not r.managed), key=lambda role: -role.position)


async def apply_denials(here: InGuild, author: ImportedAuthor, user_id: int) -> None:
    """Deny a member what channels denied to an author, in person or through the old roles."""
    access, snapshot = await here.world.directory.former_access(author.id), here.snapshot
    changed = with_denials(snapshot, snapshot.channels.values(), author, access, user_id)
    await _commit_overwrites(here, [(snapshot.channels[each.id], each) for each in changed])


def with_denials(
    snapshot: Snapshot,
    channels: Iterable[Channel],
    author: ImportedAuthor,
    access: Iterable[FormerAccess],
    user_id: int,
) -> list[Channel]:
    """Return the channels that an author's denials change. A personal allowance here stays."""
    member, own = snapshot.members.get(user_id), {each.channel_id: each for each in access}
    changed: list[Channel] = []
    for channel in channels:
        rule = _rule_of(channel, user_id)
        denied = _denied(snapshot, author, member, channel, own.get(channel.id)) & ~rule.allow
        if denied & ~rule.deny:
            changed.append(_with_rule(channel, replace(rule, deny=rule.deny | denied)))
    return changed


def _denied(
    snapshot: Snapshot,
    author: ImportedAuthor,
    member: Member | None,
    channel: Channel,
    own: FormerAccess | None,
) -> int:
    """Return what a channel denied to an author, and the member's roles do not deny already."""
    old = (snapshot.roles.keys() & author.roles) - {author.guild_id}
    if any(snapshot.roles[id].permissions & P.ADMINISTRATOR for id in old):
        return 0
    allow, deny = own.allow if own else 0, 0
    for rule in channel.overwrites:
        if member and rule.id in member.roles:
            allow |= rule.allow
        elif rule.id in old:
            allow, deny = allow | rule.allow, deny | rule.deny
    return (deny & ~allow | (own.deny & ~own.allow if own else 0)) & ALL


def _rule_of(channel: Channel, user_id: int) -> Overwrite:
    rules = (rule for rule in channel.overwrites if rule.id == user_id)
    return next(rules, Overwrite(user_id, OverwriteType.MEMBER))


def _with_rule(channel: Channel, rule: Overwrite) -> Channel:
    others = tuple(each for each in channel.overwrites if each.id != rule.id)
    return replace(channel, overwrites=(*others, rule) if rule.allow or rule.deny else others)


async def _commit_overwrites(here: InGuild, changed: list[tuple[Channel, Channel]]) -> None:
    if changed:
        await here.commit(
            save=[now for _, now in changed],
            audit=[entry for pair in changed for entry in overwrite_audits(here, *pair)],
            tell=[ChannelUpdate(now) for _, now in changed],
        )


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
    channels = _overwritten(here, author, member, after, access, result)
    # Separate commits, so that each can be undone like any other. Denials come before the roles,
    # but those that stood in for a role go only once the member has it.
    relaxed = [
        (before, now)
        for before, now in channels
        if _rule_of(before, member.user_id).deny & ~_rule_of(now, member.user_id).deny
    ]
    await _commit_overwrites(here, [pair for pair in channels if pair not in relaxed])
    if roles:
        audit = [role_audit(member, roles, [])]
        await here.commit(save=[after], audit=audit, tell=[GuildMemberUpdate(after)])
    await _commit_overwrites(here, relaxed)
    for each in access:
        if each.thread:
            await _join(here, claim.user_id, each.channel_id, result)
    await here.world.write([replace(claim, restored=not result.skipped)])
    return result


def _overwritten(
    here: InGuild,
    author: ImportedAuthor,
    member: Member,
    after: Member,
    access: list[FormerAccess],
    result: AuthorStepped,
) -> list[tuple[Channel, Channel]]:
    """Return channels before and after they get the old overwrites. Newer overwrites stay."""
    changed: list[tuple[Channel, Channel]] = []
    by_channel = {each.channel_id: each for each in access if not each.thread}
    for channel in here.snapshot.channels.values():
        own, rule = by_channel.get(channel.id), _rule_of(channel, member.user_id)
        if rule.allow or rule.deny not in (0, _denied(here.snapshot, author, member, channel, own)):
            continue
        if own and rule not in channel.overwrites and len(channel.overwrites) >= MOST_OVERWRITES:
            result.skipped.append(f"#{channel.name}")
            continue
        deny = _denied(here.snapshot, author, after, channel, own) | (own.deny & ALL if own else 0)
        wanted = replace(rule, allow=own.allow & ALL if own else 0, deny=deny)
        if wanted != rule:
            changed.append((channel, _with_rule(channel, wanted)))
            result.given += [f"#{channel.name}"] if own else []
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
