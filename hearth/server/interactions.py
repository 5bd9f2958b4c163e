"""Lets the runtime send interactions by HTTP, if the operator switched that on."""

from contextlib import AsyncExitStack

from hearth.config import Config
from hearth.net.outbound.interactions import EndpointClient
from hearth.net.outbound.policy import OutboundPolicy
from hearth.runtime.runtime import Runtime


def configure_interactions(config: Config, runtime: Runtime, stack: AsyncExitStack) -> None:
    """Give the runtime its client for the endpoints of applications. `stack` closes the client."""
    if config.interactions.by_http:
        client = EndpointClient(
            OutboundPolicy(config.outside.allowed_hosts, proxy=config.outside.proxy)
        )
        runtime.interactions.endpoints = client
        stack.push_async_callback(client.close)
