"""The newest messages of several channels, for lists of conversations."""

import asyncio
from typing import Annotated

from msgspec import Meta, Struct

from hearth.actions.messages.history import list_messages
from hearth.actions.messages.unread_counts import count_messages
from hearth.core.errors import ApiError
from hearth.core.messages.models import (
    MessageCount,
    MessageCountQuery,
    MessageObject,
    MessagesQuery,
)
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.serialization import Snowflake
from hearth.runtime.channel_lists import load_channels
from hearth.runtime.dispatch import PEER_TIMEOUT_S, dispatch
from hearth.runtime.scopes import HumanScope

MAX_PREVIEWS = 50


class PreviewRequest(Struct, kw_only=True):
    """One channel of list_message_previews. With `after`, its later messages are counted."""

    channel_id: Snowflake
    after: Snowflake | None = None


class PreviewsForm(Struct, kw_only=True):
    """Request body for list_message_previews."""

    channels: Annotated[list[PreviewRequest], Meta(max_length=MAX_PREVIEWS)]


class PreviewObject(Struct, kw_only=True):
    """A channel's newest message, and the number of messages after the requested one.

    An `unavailable` channel has neither. Ask for it again later.
    """

    channel_id: str
    message: MessageObject | None = None
    total: MessageCount | None = None
    unavailable: bool = False


@operation("POST", "/users/@me/messages/previews", rate=Rate(20, per=10), extension=True)
async def list_message_previews(scope: HumanScope, body: PreviewsForm) -> list[PreviewObject]:
    """Return the newest message of each channel. Empty and unreadable channels are skipped."""
    runtime = scope.runtime
    batches: dict[object, tuple[int, list[PreviewRequest]]] = {}
    unlocated: list[PreviewObject] = []
    await load_channels(runtime, [requested.channel_id for requested in body.channels])
    for requested in body.channels:
        try:
            if aggregate_id := await runtime.aggregate_id_of(requested.channel_id):
                leader = runtime.placement.leader_key(aggregate_id)
                batches.setdefault(leader, (aggregate_id, []))[1].append(requested)
        except ApiError:
            unlocated.append(_report_unavailable(requested))
    parts = await asyncio.gather(*(_ask_leader(scope, *batch) for batch in batches.values()))
    return [preview for part in (*parts, unlocated) for preview in part]


async def _ask_leader(
    scope: HumanScope, aggregate_id: int, batch: list[PreviewRequest]
) -> list[PreviewObject]:
    """Return the previews of one leader's channels. A silent leader costs a single timeout."""
    timeout_s = None if scope.runtime.leads(aggregate_id) else PEER_TIMEOUT_S
    previews: list[PreviewObject] = []
    for index, requested in enumerate(batch):
        try:
            async with asyncio.timeout(timeout_s):
                if preview := await _load_preview(scope, requested):
                    previews.append(preview)
        except TimeoutError:
            return [*previews, *map(_report_unavailable, batch[index:])]
        except ApiError as exc:
            if exc.error.status == 429 or exc.error.status >= 500:
                previews.append(_report_unavailable(requested))
    return previews


def _report_unavailable(requested: PreviewRequest) -> PreviewObject:
    return PreviewObject(channel_id=str(requested.channel_id), unavailable=True)


async def _load_preview(scope: HumanScope, requested: PreviewRequest) -> PreviewObject | None:
    runtime, caller = scope.runtime, scope.caller
    params = {"channel_id": requested.channel_id}
    messages = await dispatch(runtime, list_messages, caller, params, query=MessagesQuery(limit=1))
    if not messages:
        return None
    preview = PreviewObject(channel_id=str(requested.channel_id), message=messages[0])
    if requested.after is not None:
        query = MessageCountQuery(after=requested.after)
        preview.total = await dispatch(runtime, count_messages, caller, params, query=query)
    return preview
