"""Headless Firefox, controlled by the parts of WebDriver BiDi that our tests need."""

import asyncio
import contextlib
import json
import re
import shutil
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from itertools import count
from pathlib import Path
from typing import Any

import aiohttp

from tests.support.harness import PASSWORD, Server, wait_until
from tests.support.requirements import slow_only

FIREFOX = shutil.which("firefox-esr")
POLL_INTERVAL_S = 0.1
"""Each command takes milliseconds of CPU time, so faster polling would keep a core busy."""
TIMEOUT_S = 45.0
START_TIMEOUT_S = 60.0
"""Timeout for each step of the start of Firefox, in seconds."""

_SETTINGS = {
    # A fake camera and microphone that need no permission.
    "media.navigator.streams.fake": True,
    "media.navigator.audio.fake_frequency": 440,
    "media.navigator.permission.disabled": True,
    "permissions.default.microphone": 1,
    "permissions.default.camera": 1,
    # Process audio even if there is no output device.
    "media.cubeb.force_mock_context": True,
    "media.autoplay.default": 0,
    "media.autoplay.blocking_policy": 0,
    # The server runs on this machine.
    "media.peerconnection.ice.loopback": True,
}
LOW_CPU_SETTINGS: dict[str, Any] = {
    "layout.frame_rate": 15,
    "ui.prefersReducedMotion": 1,
    "dom.ipc.processPrelaunch.enabled": False,
    "browser.newtab.preload": False,
    # The worker would download the whole client for each tab.
    "dom.serviceWorkers.enabled": False,
}
"""Settings that are unlike a user's, so benchmarks avoid them."""
_KEYS = {"Enter": "\ue007", "Tab": "\ue004", "Escape": "\ue00c", "Control": "\ue009"}
_KEYS |= {"Shift": "\ue008", "Alt": "\ue00a", "ArrowUp": "\ue013", "ArrowDown": "\ue015"}
_KEYS |= {"F6": "\ue036"}


class Firefox:
    """A running Firefox. Raises RuntimeError if the browser rejects a command."""

    def __init__(self, socket: aiohttp.ClientWebSocketResponse) -> None:
        self._socket = socket
        self._numbers = count(1)
        self._waiting: dict[int, asyncio.Future[Any]] = {}
        self._tabs: dict[str, Tab] = {}
        self._reader = asyncio.create_task(self._read())

    @classmethod
    @asynccontextmanager
    async def start(
        cls, profile: Path, *, accept_insecure_certs: bool = False, **settings: object
    ) -> "AsyncIterator[Firefox]":
        """Start Firefox with a new profile, and stop it at the end.

        `settings` are further settings, with `__` in place of dots.
        """
        slow_only("Firefox")
        assert FIREFOX is not None
        extra = {name.replace("__", "."): value for name, value in settings.items()}
        log = _prepare(profile, _SETTINGS | extra)
        with log.open("w") as reported:
            process = await asyncio.create_subprocess_exec(
                FIREFOX,
                *("--headless", "--no-remote", "--remote-debugging-port", "0"),
                *("--profile", str(profile)),
                stdout=reported,
                stderr=reported,
            )
        try:
            url = await _address(log)
            async with (
                aiohttp.ClientSession() as http,
                http.ws_connect(f"{url}/session", max_msg_size=0) as socket,
            ):
                instance = cls(socket)
                capabilities = {"alwaysMatch": {"acceptInsecureCerts": accept_insecure_certs}}
                try:
                    await instance.call("session.new", START_TIMEOUT_S, capabilities=capabilities)
                    await instance.call("session.subscribe", events=["log.entryAdded"])
                    yield instance
                finally:
                    instance._reader.cancel()
                    await asyncio.gather(instance._reader, return_exceptions=True)
        finally:
            process.kill()
            await process.wait()

    async def _read(self) -> None:
        async for message in self._socket:
            result = json.loads(message.data)
            if result["type"] == "event":
                tab = self._tabs.get(result["params"]["source"].get("context", ""))
                text = result["params"].get("text") or ""
                # A stopped server is not an error of the page.
                away = "establish a connection to the server" in text
                if tab is not None and result["params"]["level"] in ("error", "warn") and not away:
                    tab.faults.append(text)
                continue
            future = self._waiting.pop(result["id"])
            if future.done():
                continue
            if result["type"] == "error":
                future.set_exception(RuntimeError(f"{result['error']}: {result['message']}"))
            else:
                future.set_result(result["result"])

    async def call(self, method: str, within: float = TIMEOUT_S, **params: Any) -> Any:
        """Run one command."""
        number = next(self._numbers)
        future = self._waiting[number] = asyncio.get_running_loop().create_future()
        await self._socket.send_json({"id": number, "method": method, "params": params})
        return await asyncio.wait_for(future, within)

    async def tab(self, script: str = "", beside: "Tab | None" = None) -> "Tab":
        """Open a tab with the focus. `script` runs before the page's scripts.

        The tab has its own storage, or that of the tab `beside`.
        """
        if beside is not None:
            user = beside.user
        else:
            user = (await self.call("browser.createUserContext"))["userContext"]
        created = await self.call("browsingContext.create", type="tab", userContext=user)
        if script:
            await self.call(
                "script.addPreloadScript", functionDeclaration=script, contexts=[created["context"]]
            )
        return self._tabs.setdefault(created["context"], Tab(self, created["context"], user))


def _prepare(profile: Path, settings: dict[str, object]) -> Path:
    profile.mkdir()
    lines = [f"user_pref({json.dumps(k)}, {json.dumps(v)});\n" for k, v in settings.items()]
    (profile / "user.js").write_text("".join(lines))
    return profile / "log"


async def _address(log: Path) -> str:
    def listens() -> re.Match[str] | None:
        return re.search(r"listening on (ws://\S+)", log.read_text())

    async with asyncio.timeout(START_TIMEOUT_S):
        await wait_until(listens)
    found = listens()
    assert found is not None
    return found[1]


IS_STABLE_JS = """async (element) => {
  const before = element.getBoundingClientRect();
  await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
  const { x, y, width, height } = element.getBoundingClientRect();
  const hit = document.elementFromPoint(x + width / 2, y + height / 2);
  return before.x === x && before.y === y && (element.contains(hit) || !!hit?.contains(element));
}"""
"""Whether an element has stopped moving, and nothing covers it."""


class Tab:
    """A page and its reported errors."""

    def __init__(self, firefox: Firefox, context: str, user: str) -> None:
        self.firefox = firefox
        self.context = context
        self.faults: list[str] = []
        self.user = user

    async def leave(self) -> None:
        """Close the tab, and keep its storage and its service worker."""
        await self.firefox.call("browsingContext.close", context=self.context)

    async def close(self) -> None:
        """Close the tab, and delete its storage."""
        await self.firefox.call("browser.removeUserContext", userContext=self.user)

    async def go(self, url: str) -> None:
        """Open a page."""
        await self.firefox.call(
            "browsingContext.navigate", context=self.context, url=url, wait="complete"
        )

    async def run(self, function: str, *words: Any) -> Any:
        """Call a JavaScript function with JSON arguments, and return its JSON value."""
        result = await self.firefox.call(
            "script.callFunction",
            functionDeclaration=f"async (...words) => JSON.stringify(await ({function})"
            "(...words.map((one) => JSON.parse(one)))) ?? 'null'",
            arguments=[{"type": "string", "value": json.dumps(word)} for word in words],
            target={"context": self.context},
            awaitPromise=True,
            userActivation=True,
        )
        if result["type"] == "exception":
            raise RuntimeError(result["exceptionDetails"]["text"])
        return json.loads(result["result"]["value"])

    async def until(self, function: str, *words: Any, within: float = TIMEOUT_S) -> Any:
        """Wait until a function returns a true value, and return that value."""
        return await self.until_so(lambda reported: reported, function, *words, within=within)

    async def until_so(
        self,
        check: Callable[[Any], object],
        function: str,
        *words: Any,
        within: float = TIMEOUT_S,
    ) -> Any:
        """Wait until the value of a function passes a check, and return that value."""
        reported = None
        try:
            async with asyncio.timeout(within):
                while True:
                    reported = await self.run(function, *words)
                    if check(reported):
                        return reported
                    await asyncio.sleep(POLL_INTERVAL_S)
        except TimeoutError:
            raise AssertionError(f"{function} {words} says {reported!r}; {self.faults}") from None

    async def named(self, role: str, name: str, inside: str = "body") -> str:
        """Wait for an element with this accessible name, and return a reference to it.

        Firefox is slow to check each element, so the selector `inside` narrows the search.
        """
        root = {"sharedId": await self._find({"type": "css", "value": inside})}
        locator = {"type": "accessibility", "value": {"role": role, "name": name}}
        return await self._find(locator, startNodes=[root])

    async def _find(self, locator: dict[str, Any], **options: Any) -> str:
        async with asyncio.timeout(TIMEOUT_S):
            while True:
                found = await self.firefox.call(
                    "browsingContext.locateNodes", context=self.context, locator=locator, **options
                )
                if found["nodes"]:
                    return found["nodes"][0]["sharedId"]
                await asyncio.sleep(POLL_INTERVAL_S)

    async def click(self, role: str, name: str, inside: str = "body") -> None:
        """Click the middle of an element, once a click can reach it."""
        async with asyncio.timeout(TIMEOUT_S):
            while not await self._rests(found := await self.named(role, name, inside)):  # noqa: ASYNC110
                await asyncio.sleep(POLL_INTERVAL_S)
        element = {"type": "element", "element": {"sharedId": found}}
        await self._act(
            "pointer",
            {"type": "pointerMove", "x": 0, "y": 0, "origin": element},
            {"type": "pointerDown", "button": 0},
            {"type": "pointerUp", "button": 0},
        )

    async def _rests(self, element: str) -> bool:
        """Return whether a click would reach an element now."""
        with contextlib.suppress(RuntimeError):  # The page may have replaced it.
            result = await self.firefox.call(
                "script.callFunction",
                functionDeclaration=IS_STABLE_JS,
                arguments=[{"sharedId": element}],
                target={"context": self.context},
                awaitPromise=True,
            )
            return result["type"] == "success" and result["result"]["value"]
        return False

    async def type(self, text: str) -> None:
        """Type text into the focused element."""
        await self._act("key", *(
            {"type": kind, "value": item} for item in text for kind in ("keyDown", "keyUp")
        ))  # fmt: skip

    async def press(self, keys: str) -> None:
        """Press a key with modifiers, such as `Enter` or `Control+Shift+m`."""
        item = [_KEYS.get(key, key) for key in keys.split("+")]
        down = [{"type": "keyDown", "value": key} for key in item]
        await self._act("key", *down, *({"type": "keyUp", "value": key} for key in reversed(item)))

    async def _act(self, kind: str, *actions: Any) -> None:
        source = {"type": kind, "id": kind, "actions": list(actions)}
        await self.firefox.call("input.performActions", context=self.context, actions=[source])

    async def attach(self, selector: str, *files: Path) -> None:
        """Choose files in a file input, which can be hidden."""
        element = {"sharedId": await self._find({"type": "css", "value": selector})}
        await self.firefox.call(
            "input.setFiles", context=self.context, element=element, files=[str(f) for f in files]
        )

    async def resize(self, width: int, height: int) -> None:
        """Set the size of the page."""
        size = {"width": width, "height": height}
        await self.firefox.call("browsingContext.setViewport", context=self.context, viewport=size)


async def log_in(
    firefox: Firefox, server: Server, name: str, script: str = "", url: str = ""
) -> Tab:
    """Log in in a new tab, using only the keyboard. `url` is the address of a proxy."""
    tab = await firefox.tab(script)
    await tab.go(url or server.url)
    await tab.until("() => document.activeElement?.name === 'username'")
    await tab.type(name)
    await tab.press("Tab")
    await tab.type(PASSWORD)
    await tab.press("Enter")
    await tab.until("() => document.querySelector('[data-connection=ready]') !== null")
    return tab
