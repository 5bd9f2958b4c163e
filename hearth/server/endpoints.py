"""Lets the world send interactions by HTTP, if the operator switched that on."""

from contextlib import AsyncExitStack

from hearth.config import Config
from hearth.net.outside.addresses import Outside
from hearth.net.outside.endpoints import EndpointClient
from hearth.world.world import World


def open_endpoints(config: Config, world: World, stack: AsyncExitStack) -> None:
    """Give the world its client for the endpoints of applications. `stack` closes the client."""
    if config.interactions.by_http:
        client = EndpointClient(Outside(config.outside.allowed_hosts, proxy=config.outside.proxy))
        world.interactions.endpoints = client
        stack.push_async_callback(client.close)
