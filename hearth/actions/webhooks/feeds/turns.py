"""Keeps to each host's pace. The coordinator has the queues, so they cover all leaders."""

from msgspec import Struct

from hearth.core.operations import operation
from hearth.core.webhooks.feeds.pace import HOST_INTERVALS_S, HostQueue
from hearth.runtime.scopes import SystemScope


class TurnRequest(Struct, kw_only=True):
    """A request to a host. `requester_id` is the feed, or the member who wants a preview."""

    host: str
    guild_id: int
    requester_id: int
    is_preview: bool


class HostPause(Struct, kw_only=True):
    """How long a host has asked to be left alone."""

    host: str
    seconds: float


@operation()
async def take_feed_turn(scope: SystemScope, body: TurnRequest) -> float:
    """Return 0 if a request may be sent now, or else the seconds until it should ask again."""
    if body.host not in HOST_INTERVALS_S and body.host not in scope.runtime.feeds.host_queues:
        return 0.0
    # Somebody is looking at a preview, so it doesn't wait behind its guild's checks.
    group = body.guild_id, body.is_preview
    queue = _get_queue(scope, body.host)
    return queue.take_turn(group, body.requester_id, scope.runtime.clock.now())


@operation()
async def pause_feed_host(scope: SystemScope, body: HostPause) -> None:
    """Hold back all feeds of a host."""
    _get_queue(scope, body.host).pause(body.seconds, scope.runtime.clock.now())


def _get_queue(scope: SystemScope, host: str) -> HostQueue:
    queues = scope.runtime.feeds.host_queues
    # Assigning it again keeps a queue that is in use from being evicted.
    queues[host] = queues.get(host) or HostQueue(HOST_INTERVALS_S.get(host, 0.0))
    return queues[host]
