"""Starts, runs and ends the bridge of one import. Each channel has a task for each direction."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from math import inf

from msgspec.structs import replace

from hearth.actions.imports import ledger
from hearth.actions.imports.authors import AuthorImporter
from hearth.actions.imports.bridge.copier import Copier
from hearth.actions.imports.bridge.inbound import REFUSED_EMOJI, InboundReader
from hearth.actions.imports.bridge.link import WEBHOOK_KEY_PURPOSE, BlockedError, ChannelLink
from hearth.actions.imports.bridge.outbound import queue_orphans, send_queued
from hearth.actions.imports.bridge.poster import post_notice, recover_post
from hearth.actions.imports.job import ImportJob, decrypt_bot_token, get_source_service
from hearth.actions.messages.consumers.journal import drain
from hearth.actions.webhooks import crossposts
from hearth.core.commits import Commit
from hearth.core.errors import ApiError
from hearth.core.guilds.channels import Channel
from hearth.core.ids import MAX_ID
from hearth.core.imports.bridge import models
from hearth.core.imports.bridge.audience import local_audience, remote_audience
from hearth.core.imports.bridge.ports import (
    REQUIRED_PERMISSIONS,
    TOO_MANY_WEBHOOKS,
    UNKNOWN_CHANNEL,
    WEBHOOK_GONE,
    BridgeClient,
    RemoteEvent,
)
from hearth.core.imports.foreign import ForeignChannel
from hearth.core.imports.models import ImportRun
from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError
from hearth.core.messages.events import MessageCreate, MessageDelete, MessageDeleteBulk
from hearth.core.ports.errors import StorageFullError
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.periodic import Backoff, RetryLaterError, supervise
from hearth.runtime.runtime import Runtime

POLL_INTERVAL_S, SCAN_INTERVAL_S = 30.0, 300.0
"""How often Discord is read unprompted, without and with a gateway connection."""

MIN_RETRY_DELAY_S, CLEANUP_TIMEOUT_S = 0.5, 3.0

ANNOUNCEMENT = (
    "This channel is now bridged to <{url}>. Messages, names and files from here are copied there,"
    " and so are edits and deletions. Names that end in “· Hearth” write from there. {emoji} marks"
    " a message that didn't cross. To keep your messages out, have their copies deleted or report"
    " a problem, ask an administrator."
)

PAUSE_NOTICE = "The bridge to Hearth is paused. Messages from here don't cross until it resumes."
RESUME_NOTICE = "The bridge to Hearth has resumed. Messages from the pause didn't cross."

_REASONS = {TOO_MANY_WEBHOOKS: "too_many_webhooks", UNKNOWN_CHANNEL: "channel_deleted"}


class _ChannelWorker:
    """Drives both directions of one channel."""

    def __init__(self, job: ImportJob, link: ChannelLink, authors: AuthorImporter) -> None:
        self._job, self.link = job, link
        self._reader = InboundReader(link, Copier(link, authors))
        self.readable, self.writable = asyncio.Event(), asyncio.Event()
        self.may_have_orphans = True
        self._scanned_at, self._notice_id = -inf, 0

    def notify(self, event: RemoteEvent) -> None:
        """Wake the reader, and retry a start or a deletion that waits for permissions."""
        if self.link.row.first_id:
            self._reader.notify(event)
            self.readable.set()
        if not event.stream_id:
            self.may_have_orphans = True
            self.writable.set()

    async def repeat(self, step: Callable[[], Awaitable[bool]], wakeup: asyncio.Event) -> None:
        """Run one direction until canceled."""
        link = self.link

        async def attempt() -> float | None:
            reasons = link.status.reasons
            try:
                has_more = await step()
            except Exception as error:
                reason = _explain(error)
                reasons[link.id][step.__name__] = reason or "unreachable"
                if reason:
                    raise RetryLaterError from error
                raise
            reasons[link.id][step.__name__] = None
            return 0.0 if has_more else POLL_INTERVAL_S

        backoff = Backoff(MIN_RETRY_DELAY_S, POLL_INTERVAL_S)
        await supervise(f"bridge-{link.id}", attempt, wakeup=wakeup, backoff=backoff)

    async def read(self) -> bool:
        """Take one inbound step, and return whether another is due."""
        link, now = self.link, self.link.runtime.clock.now()
        interval_s = SCAN_INTERVAL_S if link.client.is_connected else POLL_INTERVAL_S
        if now >= self._scanned_at + interval_s:
            self._scanned_at, self.may_have_orphans = now, True
            self._reader.notify(RemoteEvent())
        return await self._reader.step()

    async def write(self) -> bool:
        """Take one outbound step, and return whether another is due."""
        link, runtime = self.link, self.link.runtime
        await link.verify_local()
        await recover_post(link)
        with suppress(Exception):  # It serves other guilds too. Its own job logs and retries.
            await drain(runtime, crossposts.NAME, crossposts.derive, rounds=1)
        has_more = await send_queued(link)
        if self.may_have_orphans and await link.load_channel(link.id):
            self.may_have_orphans = False
            has_more |= await queue_orphans(link)
        if link.row.skipped_id == MAX_ID and link.row.resumed_id:
            await self._post_pause_notice()
        if link.row.state == models.STARTING and self._job.run.follow:
            await self._start()
        return has_more

    async def _post_pause_notice(self) -> None:
        """Tell Discord's members, once, which of their messages will never cross."""
        link, id = self.link, self.link.row.pause_notice_id
        if id != self._notice_id and not await link.find_pair(id):
            channel = ForeignChannel(id=link.id, type=0)  # The webhook outlasts the bot's access.
            with suppress(DiscordRejectedError):
                channel = (await link.fetch_access()).channel
                await self._reader.refuse_backlog(channel)
            with suppress(DiscordRejectedError):
                await post_notice(link, channel, id, PAUSE_NOTICE)
        self._notice_id = id

    async def load_imported(self) -> None:
        """Read where the import left off."""
        link, cursors = self.link, await self._job.load_cursors()
        imported = await ledger.load_imported_ids(link.runtime, link.guild_id)
        link.imported_parts = imported[ledger.PART]
        link.imported_cursors = {i: cursors.get(i, 0) for i in (link.id, *imported[ledger.THREAD])}

    async def _prepare(self) -> tuple[ForeignChannel, tuple[str, str]]:
        """Check both sides and open the webhook. Return the channel and the audiences' digests."""
        link, runtime = self.link, self.link.runtime
        access, snapshot = await link.fetch_access(), await link.load_snapshot()
        if link.id not in snapshot.channels:
            await link.update(state=models.PAUSED, reason="channel_deleted")
            raise BlockedError("channel_deleted")
        if REQUIRED_PERMISSIONS & ~access.permissions:
            raise BlockedError("missing_permissions")
        here = local_audience(snapshot, snapshot.channels[link.id])
        there = remote_audience(access.guild, access.channel)
        if not here.resembles(there):
            raise BlockedError("audience_differs")
        webhook = await link.client.open_webhook(link.id)
        sealed = runtime.seal(WEBHOOK_KEY_PURPOSE, webhook.token.encode())
        await link.update(webhook_id=webhook.id, webhook_token=sealed)
        return access.channel, (here.digest, there.digest)

    async def _start(self) -> None:
        link, runtime = self.link, self.link.runtime
        channel, digests = await self._prepare()
        if not link.row.first_id:
            link.status.reasons[link.id].clear()
            # Any history that the import hasn't read would arrive as new messages.
            async with self._job.after_round():
                channel, digests = await self._prepare()
                if link.row.state == models.STARTING:
                    await self.load_imported()
                    await link.update(first_id=runtime.make_id())
        if (row := link.row).state != models.STARTING or not row.first_id:
            return
        text = ANNOUNCEMENT.format(url=runtime.settings.origin, emoji=REFUSED_EMOJI)
        await post_notice(link, channel, models.ANNOUNCEMENT_ID, text)
        before = row.local_audience, row.remote_audience
        skips = row.skipped_id == MAX_ID or before not in (("", ""), digests)
        if skips and row.resumed_id:
            await post_notice(link, channel, row.pause_notice_id + 1, RESUME_NOTICE)
        now_id = link.client.current_id()
        link.row = row  # The change is dropped if the owner has turned the channel off since.
        await link.update(
            state=models.LIVE,
            local_audience=digests[0],
            remote_audience=digests[1],
            resumed_id=now_id,
            skipped_id=now_id if skips else row.skipped_id,
        )
        self.notify(RemoteEvent(has_gap=True))

    async def finish(self) -> None:
        """Deliver what is left, post the last notice and delete the webhook. Safe to repeat."""
        link = self.link
        with suppress(DiscordRejectedError, BlockedError):
            await self.write()
            while await self.read():
                await self.write()
            await self.write()
        try:
            if link.row.last_notice and link.row.state != models.OFF and link.row.webhook_token:
                channel = (await link.fetch_access()).channel
                await post_notice(link, channel, models.LAST_NOTICE_ID, link.row.last_notice)
        except DiscordRejectedError as denied:
            if denied.code not in (UNKNOWN_CHANNEL, *WEBHOOK_GONE):
                raise ImportSourceError("post_refused") from None
        await link.update(state=models.FINISHED, reason="")
        with suppress(DiscordRejectedError):
            await link.client.delete_webhook(link.webhook())
        await link.update(webhook_token=None)


# On a crash: a job repeats the step.
async def run_bridge(job: ImportJob) -> None:
    """Bridge the channels that the owner picks, until canceled."""
    runtime, guild_id = job.runtime, job.run.guild_id or 0
    status, workers = runtime.imports.bridges[guild_id], dict[int, _ChannelWorker]()

    def on_event(event: RemoteEvent) -> None:
        for id, worker in workers.items():
            if event.channel_id in (0, id):
                worker.notify(event)

    def on_commit(aggregate: Aggregate | None, _: object, commit: Commit) -> None:
        if commit.aggregate_id == guild_id and aggregate is not None:
            _wake_writers(workers, aggregate, commit)

    status.wakeup.clear()
    if not await runtime.metadata.list_bridged_channels(guild_id, job.run.id):
        await status.wakeup.wait()
    client = status.client = _open_client(runtime, job.run)
    tasks = [runtime.tasks.start(client.listen(on_event), name="bridge-gateway")]
    runtime.receivers.append(on_commit)
    try:
        while True:
            status.wakeup.clear()
            for row in await runtime.metadata.list_bridged_channels(guild_id, job.run.id):
                if row.id not in workers:
                    workers[row.id] = new = await _create_worker(job, client, row)
                    tasks.append(asyncio.create_task(new.repeat(new.read, new.readable)))
                    tasks.append(asyncio.create_task(new.repeat(new.write, new.writable)))
                workers[row.id].writable.set()
            await status.wakeup.wait()
    finally:
        status.client = None
        runtime.receivers.remove(on_commit)
        await cancel_tasks(tasks)
        await client.close()


def _wake_writers(workers: dict[int, _ChannelWorker], aggregate: Aggregate, commit: Commit) -> None:
    deletes_channel = any(isinstance(row, Channel) for row in commit.delete)
    if deletes_channel or commit.changes_visibility:
        for worker in workers.values():
            worker.may_have_orphans |= deletes_channel
            worker.writable.set()
    for event in commit.events:
        if isinstance(event, MessageCreate | MessageDelete | MessageDeleteBulk):
            channel = aggregate.snapshot and aggregate.snapshot.channel(event.channel_id)
            for id in workers.keys() & {event.channel_id, channel and channel.parent_id}:
                workers[id].writable.set()


async def cancel_tasks(tasks: list[asyncio.Task[None]]) -> None:
    """Cancel tasks, and wait until they have ended."""
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


def _open_client(runtime: Runtime, run: ImportRun) -> BridgeClient:
    token = decrypt_bot_token(runtime, run) or "none"  # Webhooks work without one.
    return runtime.imports.open_bridge(token, run.guild_id or 0, run.address)


async def _create_worker(
    job: ImportJob, client: BridgeClient, row: models.BridgedChannel
) -> _ChannelWorker:
    runtime, service = job.runtime, get_source_service(job.run)
    authors = await AuthorImporter.open(
        runtime, row.guild_id, service, row.guild_id, client.read_file
    )
    worker = _ChannelWorker(job, ChannelLink(runtime, client, row), authors)
    await worker.load_imported()
    return worker


async def finish_channels(job: ImportJob) -> None:
    """End the bridge in each channel. Raises `ImportSourceError` if Discord is unavailable."""
    runtime, run = job.runtime, job.run
    if rows := await runtime.metadata.list_bridged_channels(run.guild_id or 0, run.id):
        client = _open_client(runtime, run)
        try:
            workers = [await _create_worker(job, client, row) for row in rows]
            for failure in await asyncio.gather(
                *(worker.finish() for worker in workers), return_exceptions=True
            ):
                if failure:
                    raise failure
        finally:
            await client.close()


async def close_bridge(runtime: Runtime, run: ImportRun) -> None:
    """Forget the secrets of an import that is ending, whether or not Discord responds."""
    metadata, guild_id = runtime.metadata, run.guild_id or 0
    if not (rows := await metadata.list_bridged_channels(guild_id, run.id)):
        return
    client = _open_client(runtime, run)
    links = [ChannelLink(runtime, client, row) for row in rows]

    async def delete_webhook(link: ChannelLink) -> None:
        with suppress(DiscordRejectedError, ImportSourceError, TimeoutError):
            await asyncio.wait_for(client.delete_webhook(link.webhook()), CLEANUP_TIMEOUT_S)

    try:
        await asyncio.gather(*map(delete_webhook, links))
    finally:
        await client.close()
    await drain(runtime, crossposts.NAME, crossposts.derive, rounds=1)
    for link in links:
        await link.update(state=models.FINISHED, reason="", webhook_token=None, last_notice="")
        await send_queued(link)  # This only tells the authors.
        # A later bridge announces itself again.
        own = [await link.find_pair(id) for id in (models.ANNOUNCEMENT_ID, models.LAST_NOTICE_ID)]
        await runtime.write([], [*filter(None, [*own, await link.find_pair(0, remote=True)])])
    async with runtime.claims.lock:
        if origin := await metadata.get_import_origin(guild_id):
            await runtime.write([replace(origin, bot_token=None, bot_until_ms=0)])


def _explain(error: Exception) -> str | None:
    """Return the reason to show to the guild's owner, or None for an unexpected error."""
    if isinstance(error, BlockedError):
        return str(error)
    if isinstance(error, DiscordRejectedError):
        return _REASONS.get(error.code, "missing_permissions")
    if isinstance(error, ImportSourceError) and error.reason != "source_unreachable":
        return error.reason
    if isinstance(error, ImportSourceError | ApiError | StorageFullError):
        return "unreachable"
    return None
