"""Sets up the delivery of interactions to HTTP endpoints, if it is enabled."""

from contextlib import AsyncExitStack

from hearth.config import Config
from hearth.net.outbound.interactions import EndpointClient
from hearth.net.outbound.policy import OutboundPolicy
from hearth.runtime.runtime import Runtime


def configure_interactions(config: Config, runtime: Runtime, stack: AsyncExitStack) -> None:
    """Install the HTTP client for interaction endpoints. `stack` closes it."""
    if config.interactions.by_http:
        client = EndpointClient(
            OutboundPolicy(config.outside.allowed_hosts, proxy=config.outside.proxy)
        )
        runtime.interactions.endpoints = client
        stack.push_async_callback(client.close)
