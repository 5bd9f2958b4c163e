"""Remembers the changes from Discord that unconfirmed data can't apply yet.

Discord reports each change only once, and the confirmation can take weeks. The markers hold only
IDs, and spare the channel's new messages the wait.
"""

from collections.abc import AsyncGenerator, Awaitable, Callable, Collection
from contextlib import asynccontextmanager, suppress
from typing import Literal, get_args

from hearth.actions.imports.bridge.link import ChannelLink
from hearth.core.errors import ApiError
from hearth.core.imports.bridge.models import LIVE, BridgeStream
from hearth.core.imports.ports import DiscordRejectedError
from hearth.core.imports.reasons import DATA_UNCONFIRMED
from hearth.core.ports.errors import awaits_confirmation

ChangeKind = Literal["deletion", "edit", "thread"]


class PostponedChanges:
    """The waiting changes of one channel. Each marker maps a remote ID to its stream's."""

    def __init__(self, link: ChannelLink) -> None:
        self._link, self._metadata = link, link.runtime.metadata
        self._is_due = True
        """Whether there may be markers that `apply` hasn't tried since the confirmation."""
        self._refusals = 0

    @asynccontextmanager
    async def if_unconfirmed(
        self, kind: ChangeKind, stream: BridgeStream, remote_ids: Collection[int]
    ) -> AsyncGenerator[None]:
        """Postpone the block's change if it needs confirmed data. A finish fails instead."""
        try:
            yield
        except ApiError as error:
            if not awaits_confirmation(error) or self._link.is_finishing:
                raise
            markers = {f"{self._prefix(kind)}{id}": stream.remote_id for id in remote_ids}
            await self._metadata.set_cursors(markers)
            self._refusals += 1
            self._set_waiting(is_waiting=True)

    async def apply(
        self, repeat: Callable[[ChangeKind, BridgeStream, int], Awaitable[None]], *, has_gap: bool
    ) -> None:
        """Repeat the changes, unless they still have to wait."""
        link, refusals = self._link, self._refusals
        if not (self._is_due or has_gap or link.is_finishing):
            return
        for kind in get_args(ChangeKind):
            for id, stream_id in (await self._metadata.markers(self._prefix(kind))).items():
                if not link.runtime.stamps.message_status.may_destroy and not link.is_finishing:
                    self._set_waiting(is_waiting=True)
                    return
                with suppress(DiscordRejectedError):  # The next gap or the finish tries again.
                    if stream := await link.find_stream(stream_id, remote=True):
                        await repeat(kind, stream, id)
                    if self._refusals != refusals:
                        return
                    # No text crosses during a pause. The gap that ends it repeats the change.
                    if kind == "deletion" or link.row.state == LIVE:
                        await self._metadata.delete_markers(self._prefix(kind), [id])
        self._set_waiting(is_waiting=False)

    def _set_waiting(self, *, is_waiting: bool) -> None:
        self._is_due = is_waiting
        reasons = self._link.status.reasons[self._link.id]
        reasons["postponed"] = DATA_UNCONFIRMED if is_waiting else None

    def _prefix(self, kind: ChangeKind) -> str:
        return f"bridge_postponed/{self._link.id}/{kind}/"
