"""At the finish, gives unconnected channels the edits, reactions and pins that their sync omits."""

import asyncio
from collections import Counter
from contextlib import suppress

from msgspec.structs import replace

from hearth.actions.imports import ledger
from hearth.actions.imports.authors import AuthorImporter
from hearth.actions.imports.bridge.copier import Copier
from hearth.actions.imports.bridge.inbound import InboundReader
from hearth.actions.imports.bridge.link import ChannelDeletedError, ChannelLink
from hearth.actions.imports.bridge.reconcile import Reconciler
from hearth.actions.imports.bridge.unconnected import list_unsynced_channels
from hearth.actions.imports.job import ImportJob
from hearth.core.guilds.channels import ChannelType
from hearth.core.imports.bridge.audience import is_wider, local_audience, propose
from hearth.core.imports.bridge.models import LIVE, OFF, BridgedChannel
from hearth.core.imports.bridge.ports import BridgeClient, RemoteAccess
from hearth.core.imports.ports import DiscordRejectedError
from hearth.core.permissions import P


class OneWayLink(ChannelLink):
    """A channel that is live only in memory, so that nothing in Hearth is marked for Discord."""

    is_one_way = True

    async def reload(self) -> None:
        """Keep the row in memory."""

    async def verify(self, known: RemoteAccess | None = None) -> RemoteAccess | None:
        """Return the remote channel, unless it has become more private than Hearth's."""
        access, snapshot = known or await self.fetch_access(), await self.load_snapshot()
        channel = snapshot.channels[self.id]
        there = propose(snapshot, channel, access.guild, access.channel)
        if is_wider(local_audience(snapshot, channel), there.remote, there.accepted):
            return None
        return access


async def list_one_way_links(job: ImportJob, client: BridgeClient) -> list[OneWayLink]:
    """Return the imported channels that are neither connected nor on hold."""
    runtime, guild = job.runtime, await client.get_guild()
    skipped_ids = await list_unsynced_channels(job, guild)
    imported_ids = (await ledger.load_imported_ids(runtime, guild.id))[ledger.PART] - skipped_ids
    links: list[OneWayLink] = []
    for channel in guild.channels:
        if channel.id in imported_ids and channel.type != ChannelType.GUILD_CATEGORY:
            row = BridgedChannel(id=channel.id, guild_id=guild.id, import_id=job.run.id, state=OFF)
            links.append(OneWayLink(runtime, client, row))
    return links


async def reconcile_one_way(
    job: ImportJob, link: OneWayLink, authors: AuthorImporter
) -> Counter[str]:
    """Bring a channel's copies up to date, and count what is missing. This deletes nothing."""
    runtime = job.runtime
    if await runtime.metadata.get_bridged_channel(link.id) is None:
        await runtime.write([link.row])  # Pairs and titles belong to it.
    link.row = replace(link.row, state=LIVE, first_id=runtime.make_id())
    link.is_finishing = True
    await link.load_imported(job)
    copier = Copier(job, link, authors)
    reader = InboundReader(link, copier)
    # The import's own report names the channels that the bot can't read.
    with suppress(DiscordRejectedError, ChannelDeletedError):
        access = await link.fetch_access()
        if access.permissions & P.READ_MESSAGE_HISTORY:
            await reader.follower.add_tags(access.channel)
            return await Reconciler(link, reader, copier, lambda: asyncio.sleep(0)).run(access)
    return Counter()
