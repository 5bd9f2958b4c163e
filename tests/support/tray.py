"""Stands in for a desktop's panel: reads and clicks a program's tray menu over a private D-Bus."""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any

from jeepney import DBusAddress, MessageType, new_method_call
from jeepney.bus_messages import message_bus
from jeepney.io.asyncio import DBusRouter, open_dbus_connection

from tests.support.companion import Desktop, Program
from tests.support.harness import WAIT_TIMEOUT_S

# It lists no services, so nothing of the machine's starts.
BUS_CONFIG = """<busconfig><listen>unix:path={socket}</listen><policy context="default">
<allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>"""


@dataclass
class MenuItem:
    id: int
    is_enabled: bool
    is_checked: bool


class Tray:
    """Items are named by their path, such as "Stream sound > Chess"."""

    def __init__(self, router: DBusRouter) -> None:
        self._router = router

    async def _call(self, program: Program, method: str, signature: str, *body: Any) -> Any:
        name = f"org.kde.StatusNotifierItem-{program.process.pid}-1"
        menu = DBusAddress("/StatusNotifierItem/menu", name, "com.canonical.dbusmenu")
        reply = await self._router.send_and_get_reply(
            new_method_call(menu, method, signature, body)
        )
        return None if reply.header.message_type == MessageType.error else reply.body

    async def read(self, program: Program) -> dict[str, MenuItem]:
        """Return the menu, which is empty until the program shows its icon."""
        items: dict[str, MenuItem] = {}

        def add(children: list[Any], prefix: str) -> None:
            for _, (id, properties, grandchildren) in children:
                values = {key: value for key, (_, value) in properties.items()}
                if "label" in values:
                    path = prefix + values["label"]
                    items[path] = MenuItem(id, values["enabled"], bool(values["toggle-state"]))
                    add(grandchildren, f"{path} > ")

        if layout := await self._call(program, "GetLayout", "iias", 0, -1, []):
            add(layout[1][2], "")
        return items

    async def shows(self, program: Program, path: str, **state: bool) -> MenuItem:
        """Wait for an item in a state, such as `is_checked=True`."""
        items: dict[str, MenuItem] = {}
        try:
            async with asyncio.timeout(WAIT_TIMEOUT_S):
                while path not in items or not state.items() <= vars(items[path]).items():
                    await asyncio.sleep(0.2)
                    items = await self.read(program)
        except TimeoutError:
            raise AssertionError(f"no {path} with {state} in {items}") from None
        return items[path]

    async def click(self, program: Program, path: str) -> None:
        item = await self.shows(program, path, is_enabled=True)
        await self._call(program, "Event", "isvu", item.id, "clicked", ("i", 0), 0)


@asynccontextmanager
async def open_tray(desktop: Desktop) -> AsyncGenerator[Tray]:
    """Give a desktop a session bus and a tray."""
    socket = desktop.runtime_dir / "bus"
    config = desktop.runtime_dir / "bus.conf"
    config.write_text(BUS_CONFIG.format(socket=socket))
    await desktop.start("dbus-daemon", f"--config-file={config}", "--print-address").prints("unix:")
    address = f"unix:path={socket}"
    desktop.env["DBUS_SESSION_BUS_ADDRESS"] = address
    async with await open_dbus_connection(address) as connection, DBusRouter(connection) as router:
        await router.send_and_get_reply(message_bus.RequestName("org.kde.StatusNotifierWatcher"))
        yield Tray(router)
