"""Starts, runs and ends the bridge of one import. Each channel has a task for each direction."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Iterable
from contextlib import suppress
from math import inf
from typing import TypeVar

from msgspec.structs import replace

from hearth.actions.imports.authors import AuthorImporter
from hearth.actions.imports.bridge.link import ChannelDeletedError, ChannelLink
from hearth.actions.imports.bridge.one_way import OneWayLink, list_one_way_links, reconcile_one_way
from hearth.actions.imports.bridge.outbound import OutboundWriter
from hearth.actions.imports.bridge.rules import remember_member
from hearth.actions.imports.bridge.worker import (
    MIN_RETRY_DELAY_S,
    POLL_INTERVAL_S,
    SCAN_INTERVAL_S,
    ChannelWorker,
    remove_webhook,
)
from hearth.actions.imports.job import (
    ImportJob,
    decrypt_bot_token,
    get_source_service,
)
from hearth.actions.messages.consumers.journal import drain
from hearth.actions.webhooks import crossposts
from hearth.core.commits import Commit
from hearth.core.errors import ApiError
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.events import AuditLogEntryCreate
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.imports.bridge import models
from hearth.core.imports.bridge.ports import (
    BridgeClient,
    RemoteEvent,
)
from hearth.core.imports.foreign import ImportLoss
from hearth.core.imports.models import ImportRun
from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError
from hearth.core.imports.progress import merge_losses
from hearth.core.messages.events import MessageCreate, MessageDelete, MessageDeleteBulk
from hearth.core.threads.events import ThreadDelete, ThreadUpdate
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.periodic import Backoff, RetryLaterError, supervise
from hearth.runtime.runtime import Runtime

T = TypeVar("T")

CLEANUP_TIMEOUT_S = 3.0

MAX_ONE_WAY_CHANNELS = 4
"""How many unconnected channels the finish reads at a time."""

RELAY_DELAY_S = 30.0
"""If that takes longer than this, the connected channels go on relaying meanwhile."""

_ACCESS_ACTIONS = (
    AuditAction.MEMBER_BAN_ADD,
    AuditAction.MEMBER_BAN_REMOVE,
    AuditAction.MEMBER_ROLE_UPDATE,
)


# On a crash: a job repeats the step.
async def run_bridge(job: ImportJob) -> None:
    """Bridge the channels that the owner picks, until canceled."""
    runtime, guild_id = job.runtime, job.run.guild_id or 0
    status, workers = runtime.imports.bridges[guild_id], dict[int, ChannelWorker]()

    async def on_event(event: RemoteEvent) -> None:
        if event.member and workers:
            link = next(iter(workers.values())).link
            with suppress(ApiError):  # The disk is full.
                if await remember_member(link, event.member, is_ban=event.is_ban):
                    await on_event(RemoteEvent())  # They may have lost a channel on one side.
            return
        for id, worker in workers.items():
            if event.channel_id in (0, id):
                worker.notify(event)
        if event.has_gap and not event.channel_id:
            missed_members.set()

    async def read_members() -> None:
        """Catch up on timeouts, and on the roles of those who have an account in Hearth too."""
        claims = await runtime.metadata.list_guild_claims(guild_id)
        authors = await runtime.metadata.get_authors(guild_id, [c.author_id for c in claims])
        claimed = {author.foreign_id for author in authors}
        has_changed = False
        try:
            async for member in client.iter_member_states():
                if workers and (member.timeout_until_ms or member.id in claimed):
                    link = next(iter(workers.values())).link
                    has_changed |= await remember_member(link, member, is_ban=False)
        except (DiscordRejectedError, ImportSourceError, ApiError) as error:
            raise RetryLaterError from error
        if has_changed:
            await on_event(RemoteEvent())

    def on_commit(aggregate: Aggregate | None, _: object, commit: Commit) -> None:
        if commit.aggregate_id == guild_id and aggregate is not None:
            _wake_workers(workers, aggregate, commit)

    status.wakeup.clear()
    if not await runtime.metadata.list_bridged_channels(guild_id, job.run.id):
        await status.wakeup.wait()
    client = status.client = open_client(runtime, job.run)
    tasks = [runtime.tasks.start(client.listen(on_event), name="bridge-gateway")]
    missed_members, backoff = asyncio.Event(), Backoff(POLL_INTERVAL_S, SCAN_INTERVAL_S)
    members = supervise(
        "bridge-members", read_members, delay_s=inf, wakeup=missed_members, backoff=backoff
    )
    tasks.append(asyncio.create_task(members))
    runtime.receivers.append(on_commit)
    try:
        while True:
            status.wakeup.clear()
            rows = await runtime.metadata.list_bridged_channels(guild_id, job.run.id)
            added = [await create_worker(job, client, r) for r in rows if r.id not in workers]
            for new in added:
                workers[new.link.id] = new
                tasks.append(asyncio.create_task(new.repeat(new.read, new.readable)))
                tasks.append(asyncio.create_task(new.repeat(new.write, new.writable)))
            if added:
                tasks.append(asyncio.create_task(_keep_checking(added)))
            for worker in workers.values():
                worker.writable.set()
            await status.wakeup.wait()
    finally:
        status.client = None
        runtime.receivers.remove(on_commit)
        await cancel_tasks(tasks)
        await client.close()


async def _check_data(workers: list[ChannelWorker]) -> None:
    """Let the writers begin once every channel has been searched for unknown posts."""
    await _gather(worker.check_data() for worker in workers)
    for worker in workers:
        worker.is_checked.set()


async def _keep_checking(workers: list[ChannelWorker]) -> None:
    async def attempt() -> None:
        try:
            await _check_data(workers)
        except (ImportSourceError, ApiError) as error:
            raise RetryLaterError from error

    backoff = Backoff(MIN_RETRY_DELAY_S, POLL_INTERVAL_S)
    await supervise("bridge-check", attempt, backoff=backoff, until=workers[0].is_checked.is_set)


def _wake_workers(workers: dict[int, ChannelWorker], aggregate: Aggregate, commit: Commit) -> None:
    rows = (*commit.save, *commit.delete)
    channel_ids = {row.id for row in rows if isinstance(row, Channel)}
    affects_all = any(isinstance(row, Guild | Role) for row in rows)
    entries = (event.entry for event in commit.events if isinstance(event, AuditLogEntryCreate))
    affects_all |= any(entry.action_type in _ACCESS_ACTIONS for entry in entries)
    for id, worker in workers.items():
        if affects_all or id in channel_ids:
            worker.notify(RemoteEvent())
    for event in commit.events:
        if isinstance(event, ThreadDelete | ThreadUpdate):
            for worker in workers.values():
                worker.link.cleanup_at = 0.0
                worker.writable.set()
        elif isinstance(event, MessageCreate | MessageDelete | MessageDeleteBulk):
            channel = aggregate.snapshot and aggregate.snapshot.channel(event.channel_id)
            for id in workers.keys() & {event.channel_id, channel and channel.parent_id}:
                workers[id].writable.set()


async def cancel_tasks(tasks: list[asyncio.Task[None]]) -> None:
    """Cancel tasks, and wait until they have ended."""
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


def open_client(runtime: Runtime, run: ImportRun) -> BridgeClient:
    """Return a client for an import's source, which the caller closes."""
    token = decrypt_bot_token(runtime, run) or "none"  # Webhooks work without one.
    return runtime.imports.open_bridge(token, run.guild_id or 0, run.address)


async def create_worker(
    job: ImportJob, client: BridgeClient, row: models.BridgedChannel
) -> ChannelWorker:
    link = ChannelLink(job.runtime, client, row)
    await link.load_imported(job)
    return ChannelWorker(job, link, await _open_authors(job, client))


async def _open_authors(job: ImportJob, client: BridgeClient) -> AuthorImporter:
    guild_id, service = job.run.guild_id or 0, get_source_service(job.run)
    return await AuthorImporter.open(job.runtime, guild_id, service, guild_id, client.read_file)


async def finish_channels(job: ImportJob) -> None:
    """End the bridge in each channel. Raises `ImportSourceError` if that would lose messages."""
    runtime, run = job.runtime, job.run
    rows = await runtime.metadata.list_bridged_channels(run.guild_id or 0, run.id)
    if all(row.state == models.FINISHED and not row.webhook_token for row in rows):
        return
    client = open_client(runtime, run)
    try:
        has_ended_none = all(row.state != models.FINISHED for row in rows)
        will_fail = any(row.state == models.PAUSED and row.awaits_resume for row in rows)
        counts = await _update_one_way(job, client) if has_ended_none and not will_fail else {}
        rows = await runtime.metadata.list_bridged_channels(run.guild_id or 0, run.id)
        workers = [await create_worker(job, client, row) for row in rows]
        await _check_data(workers)
        if has_ended_none:
            await _reconcile_channels(job, workers, counts)
        await _gather(worker.finish() for worker in workers)
    finally:
        await client.close()


async def _update_one_way(job: ImportJob, client: BridgeClient) -> dict[int, Counter[str]]:
    """Reconcile the unconnected channels, and return their gaps."""
    turns = asyncio.Semaphore(MAX_ONE_WAY_CHANNELS)

    async def reconcile_in_turn(link: OneWayLink) -> tuple[int, Counter[str]]:
        async with turns:
            return link.id, await reconcile_one_way(job, link, await _open_authors(job, client))

    async def keep_bridging() -> None:
        await asyncio.sleep(RELAY_DELAY_S)
        await run_bridge(job)

    relay = asyncio.create_task(keep_bridging())
    try:
        return dict(await _gather(map(reconcile_in_turn, await list_one_way_links(job, client))))
    finally:
        await cancel_tasks([relay])


async def _reconcile_channels(
    job: ImportJob, workers: list[ChannelWorker], one_way: dict[int, Counter[str]]
) -> None:
    """Write the gaps into the import's report, and stop at one that the owner can still close."""
    gaps: list[ImportLoss] = []
    snapshot = (await job.runtime.load_aggregate(job.run.guild_id or 0)).snapshot
    for worker, counts in zip(workers, await _gather(w.reconcile() for w in workers), strict=True):
        channel = snapshot and snapshot.channel(worker.link.id)
        for reason, count in (counts + one_way.get(worker.link.id, Counter[str]())).items():
            gaps.append(
                ImportLoss(reason=reason, subject=channel.name if channel else "", count=count)
            )
    others = (loss for loss in job.run.losses if loss.reason not in models.GAP_REASONS)
    job.run = replace(job.run, losses=merge_losses(others, gaps))
    await job.save(repeated=workers[0].link.client.take_losses())
    for gap in gaps:
        if gap.reason in models.BLOCKING_GAPS:
            raise ImportSourceError(gap.reason, gap.subject)


async def _gather(steps: Iterable[Awaitable[T]]) -> list[T]:
    """Run steps concurrently. A failure is raised only once all have ended."""
    results: list[T] = []
    for outcome in await asyncio.gather(*steps, return_exceptions=True):
        if isinstance(outcome, BaseException):
            raise outcome
        results.append(outcome)
    return results


async def close_bridge(runtime: Runtime, run: ImportRun) -> None:
    """Forget the secrets of an import that is ending, whether or not Discord responds."""
    metadata, guild_id = runtime.metadata, run.guild_id or 0
    if not (rows := await metadata.list_bridged_channels(guild_id, run.id)):
        return
    client = open_client(runtime, run)
    links = [ChannelLink(runtime, client, row) for row in rows]

    async def delete_webhook(link: ChannelLink) -> None:
        with suppress(DiscordRejectedError, ImportSourceError, TimeoutError):
            await asyncio.wait_for(remove_webhook(link), CLEANUP_TIMEOUT_S)

    try:
        await asyncio.gather(*map(delete_webhook, links))
    finally:
        await client.close()
    await drain(runtime, crossposts.NAME, crossposts.derive, rounds=1)
    for link in links:
        await link.update(state=models.FINISHED, reason="", webhook_token=None, last_notice="")
        writer = OutboundWriter(link)
        with suppress(ChannelDeletedError):
            while await writer.step() < inf:  # Without a webhook, this only tells the authors.
                pass
        # A later bridge announces itself again.
        own = [await link.find_pair(id) for id in (models.ANNOUNCEMENT_ID, models.LAST_NOTICE_ID)]
        await runtime.write([], [*filter(None, own), *await link.list_pairs(0)])
    async with runtime.claims.lock:
        if origin := await metadata.get_import_origin(guild_id):
            await runtime.write([replace(origin, bot_token=None, bot_until_ms=0)])
