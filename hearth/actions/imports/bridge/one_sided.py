"""Tells the owner about single people who can read a channel on only one side."""

from hearth.actions.imports.authors import AuthorImporter
from hearth.actions.imports.bridge.link import ChannelLink
from hearth.core.imports.bridge.audience import local_audience, personal_access, remote_audience
from hearth.core.imports.bridge.models import BridgeMember
from hearth.core.imports.bridge.ports import RemoteAccess
from hearth.core.imports.foreign import ForeignUser
from hearth.core.permissions import P
from hearth.core.threads.access import can_view_channel


async def report_one_sided(
    link: ChannelLink, authors: AuthorImporter, access: RemoteAccess
) -> None:
    """Update the list on the owner's page, and raise an alert if somebody is new to it."""
    ids = await _find_one_sided(link, authors, access) | await _find_admin_roles(link, access)
    known = {*link.row.one_sided_ids}
    if ids - known:
        await link.alert("bridge_attention")
    if ids != known:
        await link.update(one_sided_ids=tuple(sorted(ids)))


async def _find_admin_roles(link: ChannelLink, access: RemoteAccess) -> set[int]:
    """Return the roles that are administrators on one side, and can't read the other."""
    snapshot = await link.load_snapshot()
    here = local_audience(snapshot, snapshot.channels[link.id])
    there = remote_audience(access.guild, access.channel)
    shared = {role.id for role in access.guild.roles if "bot_id" not in role.tags}
    return {
        id
        for admins, other in ((here, there), (there, here))
        for id in shared.intersection(snapshot.roles, admins.exempt).difference(other.exempt)
        if other.roles.get(id, other.everyone) <= 0
    }


async def _find_one_sided(
    link: ChannelLink, authors: AuthorImporter, access: RemoteAccess
) -> set[int]:
    runtime, metadata = link.runtime, link.runtime.metadata
    channel = (await link.load_snapshot()).channels[link.id]
    is_open = bool(remote_audience(access.guild, access.channel).everyone)
    here = personal_access(channel.overwrites, is_open=is_open)
    remote = personal_access(access.channel.permission_overwrites or (), is_open=is_open)
    remote.pop(link.client.bot_id, None)
    author_ids = (await authors.resolve(ForeignUser(id=id) for id in remote)).ids
    claims = await metadata.get_claims(link.guild_id, [*author_ids.values()])
    claimants = {claim.author_id: claim.user_id for claim in claims}
    there: dict[int, bool] = {}
    for remote_id, author_id in author_ids.items():
        there[claimants.get(author_id, author_id)] = remote[remote_id]
        if author_id in claimants:
            continue
        # A claim will give this person the overwrite that the import found.
        for former in await metadata.list_former_access(author_id):
            if former.channel_id == link.id and (former.allow | former.deny) & P.VIEW_CHANNEL:
                here[author_id] = bool(former.allow & P.VIEW_CHANNEL)
    user_ids = {id for id, _ in here.items() ^ there.items()}
    user_ids |= await _find_excluded(link, access)
    await runtime.load_users(user_ids)
    return {id for id in user_ids if not runtime.user(id).bot}


async def _find_excluded(link: ChannelLink, access: RemoteAccess) -> set[int]:
    """Return the people with both accounts whom a ban or their roles keep out of one side."""
    metadata, snapshot = link.runtime.metadata, await link.load_snapshot()
    channel, owner_id = snapshot.channels[link.id], snapshot.required_guild.owner_id
    claims = await metadata.list_guild_claims(link.guild_id)
    user_ids = {claim.author_id: claim.user_id for claim in claims if claim.user_id != owner_id}
    bans = await metadata.bans_for_users(link.guild_id, [*user_ids.values()])
    banned_ids = {ban.user_id for ban in bans}
    seen = {each.id: each for each in await metadata.list_claimed_bridge_members(link.guild_id)}
    excluded: set[int] = set()
    for author in await metadata.get_authors(link.guild_id, user_ids):
        await link.runtime.load.yield_if_due()
        user_id, remote_id = user_ids[author.id], author.foreign_id or author.id
        member = snapshot.members.get(user_id)
        if member is None and user_id not in banned_ids:
            continue
        reads_here = member is not None and can_view_channel(snapshot, member, channel)
        there = seen.get(author.id) or BridgeMember(id=author.id, roles=author.roles)
        bits = link.client.get_permissions(access, remote_id, there.roles)
        reads_there = bool(bits & P.VIEW_CHANNEL) and not there.is_banned
        if reads_there and not reads_here and user_id not in link.row.one_sided_ids:
            reads_there = bool(await link.client.get_member(remote_id))  # They may have left.
        if reads_here != reads_there:
            excluded.add(user_id)
    return excluded
