"""A member who uses bots through the routes of the web client, and reads their answers."""

import asyncio
import time
from collections.abc import Callable, Iterator
from itertools import count
from typing import Any

import aiohttp

from tests.support.harness import Client

Json = dict[str, Any]

TIMEOUT_S = 90.0
"""Timeout for a bot's start or answer, in seconds."""
POLL_INTERVAL_S = 0.05
COMMAND, COMPONENT, AUTOCOMPLETE, MODAL = 2, 3, 4, 5
EPHEMERAL, LOADING = 1 << 6, 1 << 7
TEXT_DISPLAY, LABEL = 10, 18
MESSAGE_EVENTS = ("MESSAGE_CREATE", "MESSAGE_UPDATE")

_nonces = count(1)


def walk_components(holder: Json) -> Iterator[Json]:
    """Yield all components of a message or modal, nested ones included."""
    single = [holder[key] for key in ("component", "accessory") if key in holder]
    for part in (*holder.get("components", ()), *single):
        yield part
        yield from walk_components(part)


def text(message: Json) -> str:
    """Return the text that a member reads in a message: content, embeds and text components."""
    found = [message.get("content")]
    for embed in message.get("embeds", ()):
        found += [embed.get("title"), embed.get("description")]
        found += [f"{field['name']}: {field['value']}" for field in embed.get("fields", ())]
    found += [part["content"] for part in walk_components(message) if part["type"] == TEXT_DISPLAY]
    return "\n".join(filter(None, found))


def component(holder: Json, name: str) -> Json:
    """Return the first component with this label, placeholder or custom ID."""
    for part in walk_components(holder):
        if name in (part.get("label"), part.get("placeholder"), part.get("custom_id")):
            return part
    raise AssertionError(f"no component {name!r} in {holder.get('components')}")


def is_ephemeral(message: Json) -> bool:
    """Return whether only one member sees a message."""
    return bool(message["flags"] & EPHEMERAL)


class File:
    """A file for an option or a modal."""

    def __init__(self, name: str, data: bytes) -> None:
        self.name = name
        self.data = data


class MemberClient:
    """A connected user in one channel of a guild."""

    def __init__(self, client: Client, guild_id: int, channel_id: int) -> None:
        self.client = client
        self.id = str(client.id)
        self.name = client.name
        self.guild_id = str(guild_id)
        self.channel_id = str(channel_id)
        self.retries = 0
        """Number of interactions that the bot did not answer in time."""
        self._since = 0
        self._used: str | None = None
        """The message with the component that was used last. The bot can answer by an edit."""

    async def connect(self) -> None:
        """Open a new gateway session."""
        await self.close()
        await self.client.connect()
        self._since = 0

    async def close(self) -> None:
        """Close all connections."""
        await self.client.close()

    async def call(self, method: str, path: str, body: Any = None) -> Any:
        """Send a request that must succeed; return its reply."""
        response = await self.client.call(method, path, json=body)
        assert response.status < 300, (method, path, response.body)
        return response.body

    # ---- Reading ----

    def events(self, *names: str) -> list[Json]:
        """Return the events with these names since the member's last action."""
        assert self.client.gateway is not None
        recent = self.client.gateway.dispatches[self._since :]
        return [data for _, name, data in recent if name in names]

    def forget_events(self) -> None:
        """Ignore all events so far."""
        assert self.client.gateway is not None
        self._since = len(self.client.gateway.dispatches)

    async def notices(self, check: Callable[[Json], object], *names: str) -> Json:
        """Return the first event since the last action that has one of `names` and passes."""
        deadline = time.monotonic() + TIMEOUT_S
        while (found := next(filter(check, self.events(*names)), None)) is None:
            assert time.monotonic() < deadline, f"no such {names} in {self._recent(names)}"
            await asyncio.sleep(POLL_INTERVAL_S)
        return found

    def _recent(self, names: tuple[str, ...]) -> list[object]:
        return [text(event) or event for event in self.events(*names)]

    async def reads(self, words: str = "") -> Json:
        """Return the first message of someone else, new or edited, that contains `words`."""
        return await self.notices(
            lambda message: message["author"]["id"] != self.id and words in text(message),
            *MESSAGE_EVENTS,
        )

    async def loses(self, message: Json) -> None:
        """Wait until a message is deleted."""
        await self.notices(lambda gone: gone["id"] == message["id"], "MESSAGE_DELETE")

    async def download(self, url: str) -> bytes:
        """Return a file of the server."""
        assert url.startswith(self.client.server.url), url
        async with aiohttp.request("GET", url, raise_for_status=True) as response:
            return await response.read()

    async def command(self, name: str) -> Json:
        """Return a command as the picker shows it, as soon as its bot has registered it."""
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            index = await self.call("GET", f"/guilds/{self.guild_id}/application-command-index")
            for command in index["application_commands"]:
                if command["name"] == name:
                    return command
            assert time.monotonic() < deadline, f"no command {name} in {index}"
            await asyncio.sleep(4 * POLL_INTERVAL_S)

    # ---- Acting ----

    async def say(self, content: str) -> Json:
        """Send a message."""
        self.forget_events()
        body = {"content": content}
        return await self.call("POST", f"/channels/{self.channel_id}/messages", body)

    async def ask(self, content: str, words: str = "") -> Json:
        """Send a message; return the first answer that contains `words`."""
        await self.say(content)
        return await self.reads(words)

    async def run(self, line: str, options: Json | None = None, *, wait: bool = True) -> Json:
        """Run a slash command such as "tag show"; return the bot's message or modal."""
        return await self._interact(COMMAND, await self._invocation(line, options or {}), wait)

    async def suggestions(self, line: str, options: Json) -> list[str]:
        """Type into the last of `options`; return the names of the bot's choices."""
        request = await self._invocation(line, options, focused=[*options][-1])
        answer = await self._interact(AUTOCOMPLETE, request)
        return [choice["name"] for choice in answer["choices"]]

    async def apply(self, name: str, target_id: str) -> Json:
        """Run a command from the menu of a user or message; return the answer."""
        request = _command_reference(await self.command(name))
        request["data"]["target_id"] = target_id
        return await self._interact(COMMAND, request)

    async def use(self, message: Json, name: str, *values: str, wait: bool = True) -> Json:
        """Press a button, or choose `values` in a select; return the answer."""
        used = component(message, name)
        data = {"component_type": used["type"], "custom_id": used["custom_id"]}
        request = {
            "application_id": message.get("application_id") or message["author"]["id"],
            "message_id": message["id"],
            "message_flags": message["flags"],
            "data": data | ({"values": values} if values else {}),
        }
        return await self._interact(COMPONENT, request, wait)

    async def submit(self, modal: Json, *entries: str | list[str] | File) -> Json:
        """Fill the inputs of a modal in their order, and send it; return the answer."""
        files: list[Json] = []
        filled: list[Json] = []
        rows = [row for row in modal["components"] if row["type"] != TEXT_DISPLAY]
        for row, entry in zip(rows, entries, strict=True):
            field = next(walk_components(row))
            value = [await self._upload(entry, files)] if isinstance(entry, File) else entry
            key = "values" if isinstance(value, list) else "value"
            sent = {"type": field["type"], "custom_id": field["custom_id"], key: value}
            inner = {"component": sent} if row["type"] == LABEL else {"components": [sent]}
            filled.append({"type": row["type"], **inner})
        data = {"id": modal["id"], "custom_id": modal["custom_id"], "components": filled}
        request = {
            "application_id": modal["application"]["id"],
            "data": data | ({"attachments": files} if files else {}),
        }
        return await self._interact(MODAL, request)

    async def _invocation(self, line: str, values: Json, focused: str = "") -> Json:
        name, *subcommands = line.split()
        offered = await self.command(name)
        request = _command_reference(offered)
        files: list[Json] = []
        sent = request["data"]
        known = _options(offered)
        for word in subcommands:
            sent["options"] = [{"name": word, "type": known[word]["type"]}]
            sent, known = sent["options"][0], _options(known[word])
        sent["options"] = []
        for key, entry in values.items():
            value = await self._upload(entry, files) if isinstance(entry, File) else entry
            option = {"name": key, "type": known[key]["type"], "value": value}
            sent["options"].append(option | ({"focused": True} if key == focused else {}))
        if files:
            request["data"]["attachments"] = files
        return request

    async def _upload(self, file: File, files: list[Json]) -> str:
        """Upload a file and add it to `files`; return its number there."""
        wish = {"files": [{"id": "0", "filename": file.name, "file_size": len(file.data)}]}
        places = await self.call("POST", f"/channels/{self.channel_id}/attachments", wish)
        [place] = places["attachments"]
        assert self.client.session is not None
        async with self.client.session.put(place["upload_url"], data=file.data) as response:
            response.raise_for_status()
        number = str(len(files))
        files.append(
            {"id": number, "filename": file.name, "uploaded_filename": place["upload_filename"]}
        )
        return number

    async def _interact(self, kind: int, request: Json, wait: bool = True) -> Json:
        """Send an interaction, and again if the bot does not answer in time, as a member would."""
        assert self.client.gateway is not None
        request |= {"type": kind, "guild_id": self.guild_id, "channel_id": self.channel_id}
        request["session_id"] = self.client.gateway.session_id
        if kind != MODAL:
            self._used = request.get("message_id")
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            self.forget_events()
            nonce = request["nonce"] = str(next(_nonces))
            await self.call("POST", "/interactions", request)
            outcome = await self.notices(
                lambda event, nonce=nonce: event["nonce"] == nonce,
                "INTERACTION_SUCCESS",
                "INTERACTION_FAILURE",
                "APPLICATION_COMMAND_AUTOCOMPLETE_RESPONSE",
            )
            if "reason_code" not in outcome:
                break
            self.retries += 1
            assert time.monotonic() < deadline, f"the bot does not answer {request}"
        if not wait:
            return outcome
        if kind == AUTOCOMPLETE:
            return await self.notices(bool, "APPLICATION_COMMAND_AUTOCOMPLETE_RESPONSE")

        def answers(event: Json) -> bool:
            if "author" not in event:
                return event["nonce"] == nonce
            if event["flags"] & LOADING:
                return False
            cause = event.get("interaction_metadata", {}).get("id")
            updated = event["id"] == self._used and event in self.events("MESSAGE_UPDATE")
            return cause == outcome["id"] or updated

        return await self.notices(answers, "INTERACTION_MODAL_CREATE", *MESSAGE_EVENTS)


def _command_reference(command: Json) -> Json:
    """Return the part of a request that names a command."""
    data = {key: command[key] for key in ("id", "version", "name", "type")}
    return {"application_id": command["application_id"], "data": data}


def _options(holder: Json) -> dict[str, Json]:
    """Return the options of a command or subcommand, by name."""
    return {option["name"]: option for option in holder.get("options", ())}
