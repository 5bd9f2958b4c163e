"""Sets a focus and sends digests in an in-process cluster."""

from typing import Any

from tests.support.integration.bus import ClusterWorker, InProcessCluster
from tests.support.integration.followers import next_event
from tests.support.integration.gateway import GUILD_ID, MemoryClient


async def set_focus(client: MemoryClient, keywords: tuple[str, ...] = (), **guild: object) -> Any:
    """Focus on the guild, by default on none of its channels. Return the confirmation."""
    focus = {"guilds": {GUILD_ID: guild}, "keywords": keywords}
    client.say((37, {"subscriptions": {}, "focus": focus}))
    return await next_event(client, "FOCUS_UPDATE")


async def send_digest(cluster: InProcessCluster) -> None:
    """Publish the guild's open digest without waiting for its timer."""
    bus = cluster.leader.network.bus
    await bus.publisher.flush()
    bus.digests.flush_all()
    await bus.publisher.flush()


def record_events(worker: ClusterWorker) -> list[str]:
    """Return a list that collects the names of the message events that reach a worker."""
    names: list[str] = []
    worker.runtime.receivers.append(
        lambda aggregate, before, commit: names.extend(
            event.name for event in commit.events if event.to == "messages"
        )
    )
    return names
