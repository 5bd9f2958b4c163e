"""A copy of the lived-in server that runs in this process, with the listeners that people call."""

import socket
from collections.abc import AsyncGenerator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import NamedTuple

from hearth.net.admin_server import AdminServer
from hearth.net.listeners import Listener
from hearth.server.leader_services import LeaderServices
from hearth.util.metrics import Metrics
from perf.support.wide.recipes import WIDE_RECIPES
from tests.support.growth.server import SweptServer
from tests.support.sweeps.tenant import Tenant


class RunningCopy(NamedTuple):
    """`tenant` has only the objects that all cases start with."""

    server: SweptServer
    tenant: Tenant
    data: Path
    url: str
    services: LeaderServices

    def is_intact(self) -> bool:
        """Return whether the community has its old channels, roles and members, and no call."""
        manifest = self.server.manifest
        aggregate = self.tenant.app.leader.aggregates.get(manifest.guild)
        if aggregate is None or (snapshot := aggregate.snapshot) is None:
            return False
        return (
            self.services.app.voice is None  # A call would outlast its case.
            and snapshot.channels.keys() >= {manifest.forum, *manifest.channels}
            and snapshot.roles.keys() >= {*manifest.roles}
            and snapshot.members.keys() >= {*manifest.users.values(), *manifest.crowd}
        )


@asynccontextmanager
async def run_copy(server: SweptServer) -> AsyncGenerator[RunningCopy]:
    """Serve a fresh copy of the data on loopback, and on the admin socket."""
    async with AsyncExitStack() as stack:
        tenant = await stack.enter_async_context(server.open_copy())
        tenant.recipes = WIDE_RECIPES
        runtime = tenant.app.leader
        mock_mailer = runtime.email.mailer
        services = LeaderServices(runtime, Metrics(), worker=None)
        runtime.email.mailer = mock_mailer
        stack.push_async_callback(services.admin_calls.close)
        data = services.config.server.data
        admin = AdminServer(services.admin_calls, data / "admin.sock")
        await admin.open()
        stack.push_async_callback(admin.close)
        listener = Listener(services.http, socket.create_server(("127.0.0.1", 0)), None)
        await listener.open()
        stack.callback(listener.close)
        await tenant.call("get_guild")  # A community in use is in memory.
        yield RunningCopy(server, tenant, data, listener.url, services)
