"""Starts, runs and finishes the bridge in one channel."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable
from contextlib import suppress
from math import inf

from hearth.actions.imports.authors import AuthorImporter
from hearth.actions.imports.bridge.announcement import announce, record_opt_outs, touch_announcement
from hearth.actions.imports.bridge.copier import Copier
from hearth.actions.imports.bridge.inbound import InboundReader
from hearth.actions.imports.bridge.link import (
    CLOCK_MARGIN_MS,
    WEBHOOK_KEY_PURPOSE,
    BlockedError,
    ChannelDeletedError,
    ChannelLink,
)
from hearth.actions.imports.bridge.outbound import CLEANUP_RETRY_S, OutboundWriter
from hearth.actions.imports.bridge.poster import post_notice, recover_post
from hearth.actions.imports.bridge.reconcile import Reconciler
from hearth.actions.imports.bridge.state import count_undeleted
from hearth.actions.imports.bridge.titles import keep_earlier_copies, send_titles
from hearth.actions.imports.job import (
    ImportJob,
    is_storage_error,
)
from hearth.actions.messages.bridge import expire_consents, load_consent_expiry_ms
from hearth.actions.messages.consumers.journal import drain
from hearth.actions.webhooks import crossposts
from hearth.core.errors import ApiError
from hearth.core.ids import MAX_ID, raw_ms
from hearth.core.imports.bridge import models
from hearth.core.imports.bridge.audience import holds, is_wider, local_audience, propose
from hearth.core.imports.bridge.ports import (
    REQUIRED_PERMISSIONS,
    TOO_MANY_WEBHOOKS,
    UNKNOWN_CHANNEL,
    WEBHOOK_GONE,
    RemoteEvent,
)
from hearth.core.imports.foreign import ForeignChannel
from hearth.core.imports.ports import DiscordRejectedError, ImportSourceError
from hearth.core.imports.reasons import DATA_UNCONFIRMED
from hearth.core.permissions import P
from hearth.core.ports.errors import StorageError, StorageUnavailableError, awaits_confirmation
from hearth.runtime.periodic import Backoff, RetryLaterError, supervise

POLL_INTERVAL_S, SCAN_INTERVAL_S = 30.0, 300.0
"""How often Discord is read unprompted, without and with a gateway connection."""

MIN_RETRY_DELAY_S = 0.5

FINISH_RETRIES = 2

OPT_OUT_INTERVAL_S = 10.0
"""The least time between two edits of an announcement, however often members change their mind."""

PAUSE_NOTICE = (
    "The bridge to Hearth is paused. Messages from here wait, and may be copied when it resumes."
)
RESUME_NOTICE = "The bridge to Hearth has resumed."
DROP_NOTICE = "The bridge to Hearth has resumed. Messages from the pause didn't cross."

_REASONS = {TOO_MANY_WEBHOOKS: "too_many_webhooks", UNKNOWN_CHANNEL: "channel_deleted"}


class ChannelWorker:
    """Drives both directions of one channel."""

    def __init__(self, job: ImportJob, link: ChannelLink, authors: AuthorImporter) -> None:
        self._job, self.link = job, link
        self._copier = Copier(job, link, authors)
        self._reader, self._writer = InboundReader(link, self._copier), OutboundWriter(link)
        self._reconciler = Reconciler(link, self._reader, self._copier, self.write)
        self.readable, self.writable = asyncio.Event(), asyncio.Event()
        self.is_checked = asyncio.Event()
        """Set once no channel of the bridge can show any more that this data is outdated."""
        self._scanned_at, self._notice_id = -inf, 0
        self._opt_outs_at = -inf
        self._created_id = link.client.current_id(-CLOCK_MARGIN_MS)

    def notify(self, event: RemoteEvent) -> None:
        """Wake the reader, and retry a start or a deletion that waits for permissions."""
        if self.link.row.first_id:
            self._reader.notify(event)
            self.readable.set()
        if not event.stream_id:
            self.link.cleanup_at = 0.0
            self.writable.set()

    async def repeat(self, step: Callable[[], Awaitable[float]], wakeup: asyncio.Event) -> None:
        """Run one direction until canceled."""
        link = self.link

        async def attempt() -> float | None:
            reasons = link.status.reasons
            try:
                wait_s = await self.take(step)
            except Exception as error:
                reason = _explain(error)
                reasons[link.id][step.__name__] = reason or "unreachable"
                if reason:
                    raise RetryLaterError from error
                raise
            reasons[link.id][step.__name__] = None
            return min(wait_s, POLL_INTERVAL_S)

        backoff = Backoff(MIN_RETRY_DELAY_S, POLL_INTERVAL_S)
        await supervise(f"bridge-{link.id}", attempt, wakeup=wakeup, backoff=backoff)

    async def take(self, step: Callable[[], Awaitable[float]]) -> float:
        """Take a step. The channel can be deleted during any of its awaits."""
        try:
            return await step()
        except ChannelDeletedError:
            await self.link.pause("channel_deleted")
            return inf

    async def read(self) -> float:
        """Take one inbound step, and return the seconds until another is due."""
        link, now = self.link, self.link.runtime.clock.now()
        interval_s = SCAN_INTERVAL_S if link.client.is_connected else POLL_INTERVAL_S
        if now >= self._scanned_at + interval_s:
            self._scanned_at, link.cleanup_at = now, 0.0
            self._reader.notify(RemoteEvent())
        return 0.0 if await self._reader.step() else inf

    async def check_data(self) -> None:
        """Pause the bridge if Discord has unknown posts, or if the data is in a new place."""
        link = self.link
        await link.reload()
        if link.row.resumed_id and link.row.state != models.FINISHED:
            with suppress(DiscordRejectedError, BlockedError):  # Removals need only the webhook.
                await recover_post(link)
                await self._reader.find_unknown_posts()
            await self._check_stamps()
            if link.has_moved:
                await link.pause_as_outdated(models.MOVED)

    async def _check_stamps(self) -> None:
        """Pause a copy of the data, and a snapshot that a bucket or a keyspace reveals."""
        link, stamps = self.link, self.link.runtime.stamps
        is_copy = link.has_moved and await stamps.may_be_copy()
        for guard in stamps.guards():
            with suppress(StorageError):  # An outage must not hold up moderation.
                is_copy |= not await guard.is_current()
        if is_copy:
            await link.pause_as_outdated(models.COPIED)

    async def write(self) -> float:
        """Take one outbound step, and return the seconds until another is due."""
        link, runtime = self.link, self.link.runtime
        with suppress(Exception):  # It serves other guilds too. Its own job logs and retries.
            await drain(runtime, crossposts.NAME, crossposts.derive, rounds=1)
        await self.is_checked.wait()
        await link.reload()
        await recover_post(link)
        if runtime.clock.now() >= link.cleanup_at:
            with suppress(ChannelDeletedError):  # The removals in the queue still go out.
                await self._clean_up()
        wait_s = await self._writer.step()
        is_hidden = link.row.state == models.OFF or link.row.reason.startswith("visibility")
        if is_hidden and link.row.resumed_id and not link.row.is_outdated:
            await self._post_pause_notice()
        may_start = self._job.run.follow or link.row.first_id
        if link.row.state == models.STARTING and may_start and wait_s:
            await self._start()
            if not link.is_waiting:
                return 0.0
        now = runtime.clock.now()
        if wait_s == inf and now >= self._opt_outs_at and await record_opt_outs(link):
            self._opt_outs_at = now + OPT_OUT_INTERVAL_S
        return wait_s

    async def _clean_up(self) -> None:
        """Follow renamed and deleted threads, and repeat deletions."""
        link = self.link
        if link.row.is_outdated or not link.row.first_id:
            return
        link.cleanup_at = inf
        failures = link.status.unsent_titles[link.id] = await send_titles(link)
        await self._writer.queue_orphans()
        if failures:
            link.cleanup_at = min(link.cleanup_at, link.runtime.clock.now() + CLEANUP_RETRY_S)

    async def _post_pause_notice(self) -> None:
        """Tell Discord's members once that nobody in Hearth reads them for now."""
        link, id = self.link, self.link.row.pause_notice_id
        if id != self._notice_id:
            channel = ForeignChannel(id=link.id, type=0)  # The webhook outlasts the bot's access.
            with suppress(DiscordRejectedError):
                channel = (await link.fetch_access()).channel
            with suppress(DiscordRejectedError):
                await post_notice(link, channel, id, PAUSE_NOTICE)
        self._notice_id = id

    async def _prepare(self) -> tuple[ForeignChannel, models.Agreement]:
        """Check that both sides match, and open the webhook."""
        link, runtime = self.link, self.link.runtime
        access, snapshot = await link.fetch_access(fresh=True), await link.load_snapshot()
        if REQUIRED_PERMISSIONS & ~access.permissions:
            raise BlockedError("missing_permissions")
        channel = snapshot.channels[link.id]
        agreement = propose(snapshot, channel, access.guild, access.channel, link.row.agreement)
        if not holds(agreement, local_audience(snapshot, channel)):
            raise BlockedError("audience_differs")
        webhook = await link.client.open_webhook(link.id)
        if not link.row.webhook_id and link.row.import_id < webhook.id < self._created_id:
            await self._expire_consents(raw_ms(webhook.id))
        sealed = runtime.seal(WEBHOOK_KEY_PURPOSE, webhook.token.encode())
        await link.update(webhook_id=webhook.id, webhook_token=sealed)
        return access.channel, agreement

    async def _expire_consents(self, connected_ms: int) -> None:
        """Handle data from before this channel was connected. One expiry serves all channels."""
        runtime, guild_id = self.link.runtime, self.link.guild_id
        if await load_consent_expiry_ms(runtime, guild_id) < connected_ms:
            await expire_consents(runtime, guild_id)

    async def _start(self) -> None:
        link, runtime = self.link, self.link.runtime
        channel, agreement = await self._prepare()
        if (await link.load_snapshot()).channels[link.id].bridge:
            # The queue has outlasted a pause, and another copy may have run in the meantime.
            await self._reader.find_unknown_posts()
            await self._check_stamps()
        if not link.row.first_id:
            link.status.reasons[link.id].clear()
            # Any history that the import hasn't read would arrive as new messages.
            async with self._job.after_round():
                channel, agreement = await self._prepare()
                if link.row.state == models.STARTING:
                    await link.load_imported(self._job)
                    await keep_earlier_copies(link)
                    await link.update(first_id=runtime.make_id())
        if (row := link.row).state != models.STARTING or not row.first_id:
            return
        await announce(link, channel)
        drops = row.skipped_id == MAX_ID
        if drops:
            await self._reader.follower.drop_renames()
        if row.resumed_id and (drops or await link.find_pair(row.pause_notice_id)):
            notice = DROP_NOTICE if drops else RESUME_NOTICE
            await post_notice(link, channel, row.pause_notice_id + 1, notice)
        # Messages that have waited in Hearth were written for the audience before the pause.
        has_grown = row.agreement is None or is_wider(agreement.remote, row.agreement.remote)
        now_id = link.client.current_id()
        link.row = row  # The change is dropped if the owner has turned the channel off since.
        await link.update(
            state=models.LIVE,
            agreement=agreement,
            resumed_id=now_id,
            skipped_id=now_id if drops else row.skipped_id,
            withheld_id=runtime.make_id() if has_grown else row.withheld_id,
        )
        self.notify(RemoteEvent(has_gap=True))

    async def _catch_up(self) -> None:
        """Work in both directions until nothing is due, through a few passing errors."""
        self.link.cleanup_at, self._scanned_at = 0.0, -inf
        wait_s, retries = 0.0, FINISH_RETRIES
        while wait_s < inf:
            await asyncio.sleep(wait_s)
            try:
                await recover_post(self.link)
                wait_s = min(await self.take(self.read), await self.take(self.write))
            except ImportSourceError:
                if not retries:
                    raise
                wait_s, retries = MIN_RETRY_DELAY_S, retries - 1

    async def reconcile(self) -> Counter[str]:
        """Deliver what is left in both directions, and count what stays on Discord, by reason."""
        link = self.link
        link.is_finishing = True
        if not link.row.first_id:
            return Counter()
        try:
            await self._catch_up()
            await link.load_snapshot()
            access = await link.fetch_access()
            if not access.permissions & P.READ_MESSAGE_HISTORY:
                raise BlockedError("missing_permissions")
            gaps = await self._reconciler.run(access)
        except (DiscordRejectedError, BlockedError) as error:
            if _explain(error) == "unreachable":
                raise ImportSourceError("source_unreachable") from None
            is_moot = link.row.state != models.LIVE or _explain(error) == "channel_deleted"
            gaps = Counter[str]() if is_moot else Counter(bridge_unreadable=1)
        if link.row.awaits_resume:  # Only the owner can say whether a backlog may cross.
            queued, _ = await link.runtime.metadata.measure_bridge_queue(link.id)
            gaps["bridge_waiting"] = max(gaps["bridge_waiting"] + queued, 1)
        undeleted = await count_undeleted(link.runtime, link.row)
        gaps["bridge_undeleted"] = undeleted + link.status.unsent_titles.get(link.id, 0)
        return gaps

    async def finish(self) -> None:
        """Deliver the newest messages, post the last notice and delete the webhook."""
        link = self.link
        if link.row.state != models.FINISHED:
            with suppress(DiscordRejectedError, BlockedError):
                await self._catch_up()
        if link.row.awaits_resume:
            raise ImportSourceError("bridge_waiting")
        try:
            if link.row.last_notice and link.row.state != models.OFF and link.row.webhook_token:
                channel = (await link.fetch_access()).channel
                await post_notice(link, channel, models.LAST_NOTICE_ID, link.row.last_notice)
        except DiscordRejectedError as denied:
            if denied.code not in (UNKNOWN_CHANNEL, *WEBHOOK_GONE):
                raise ImportSourceError("post_refused") from None
        if link.row.state == models.LIVE and not link.row.last_notice:
            with suppress(DiscordRejectedError, BlockedError):
                await touch_announcement(link)
        await link.runtime.write(self._reconciler.seals)
        await link.update(state=models.FINISHED)
        with suppress(DiscordRejectedError):
            await remove_webhook(link)
        await link.update(webhook_token=None)


async def remove_webhook(link: ChannelLink) -> None:
    """Delete a channel's webhook, unless another copy of this server may still use it."""
    if not (link.row.is_outdated or link.has_moved):
        await link.client.delete_webhook(link.webhook())


def _explain(error: Exception) -> str | None:
    """Return the reason to show to the guild's owner, or None for an unexpected error."""
    if isinstance(error, BlockedError):
        return str(error)
    if isinstance(error, DiscordRejectedError):
        return _REASONS.get(error.code, "missing_permissions")
    if isinstance(error, ImportSourceError) and error.reason != "source_unreachable":
        return error.reason
    if awaits_confirmation(error):
        return DATA_UNCONFIRMED
    if is_storage_error(error) and not isinstance(error, StorageUnavailableError):
        return "disk_full"
    if isinstance(error, ImportSourceError | ApiError | StorageError):
        return "unreachable"
    return None
