"""The source that reads the export of a Slack workspace."""

from collections.abc import AsyncIterator, Iterator

from hearth.core.imports.foreign import ForeignMessage, Loss, Survey
from hearth.core.imports.slack_ids import STARTER
from hearth.core.ports.imports import FileHost, FileLost, SourceFailed
from hearth.store.imports.archive import Archive
from hearth.store.imports.file_source import FileSource, Tally
from hearth.store.imports.slack.history import History
from hearth.store.imports.slack.messages import Messages
from hearth.store.imports.slack.workspace import Workspace

TRIED_LINKS = 3
"""Links to files that the survey tries, to learn whether they have expired."""

_DOWNLOAD_S = 0.3
"""Expected time for the download of one file."""

_THREAD_STARTER = 21


class SlackSource(FileSource):
    """The channels of a workspace. Without a `host`, only files within the export come over."""

    def __init__(self, archive: Archive, host: FileHost | None = None) -> None:
        super().__init__(archive)
        self._host = host
        self._parts: tuple[Workspace, History, Messages] | None = None
        self._links: list[str] = []
        self._link_count = 0

    async def survey(self) -> Survey:
        """Return what an import would bring, and whether the links to files still work."""
        self._links, self._link_count = [], 0
        survey = await super().survey()
        survey.waiting_s = self._link_count * _DOWNLOAD_S
        if self._links and (reason := await self._try_links()):
            survey.losses.append(Loss(reason=reason, count=self._link_count))
        return survey

    def file(self, url: str, most_bytes: int) -> AsyncIterator[bytes]:
        """Yield a file of the export, or one from Slack's file host. Raises `FileLost`."""
        if self._host and self._host.has(url):
            return self._host.read(url, most_bytes)
        return super().file(url, most_bytes)

    async def close(self) -> None:
        """Close the export and the connections."""
        await super().close()
        if self._host:
            await self._host.close()

    def _can_fetch(self, url: str) -> bool:
        return self._host is not None and self._host.has(url)

    def _index(self) -> Iterator[None]:
        self._tally = tally = Tally()
        workspace = Workspace(self._archive, tally, self._can_fetch)
        yield from workspace.read()
        history = History(self._archive, workspace, tally)
        yield from history.read()
        for place in history.places.values():
            if place.thread and place.starter and place.starter.user:
                place.thread.owner_id = workspace.author(place.starter).id
        self._parts = workspace, history, Messages(self._archive, workspace, self._can_fetch)
        self._threads = [place.thread for place in history.places.values() if place.thread]
        self._members = workspace.members
        self._guild = workspace.guild()

    def _read(self, channel_id: int, after: int, tally: Tally) -> Iterator[ForeignMessage]:
        assert self._parts
        workspace, history, converter = self._parts
        place = history.places.get(channel_id)
        if place is None:
            return
        if place.starter and channel_id | STARTER > after:
            author = workspace.author(place.starter)
            yield ForeignMessage(
                id=channel_id | STARTER,
                author=author,
                type=_THREAD_STARTER,
                webhook_id=None if place.starter.user else author.id,
                synthetic=True,
            )
        for id, said in history.messages(channel_id, after):
            if message := converter.convert(id, said, place.conversation, tally):
                if "/archives/" in message.content:
                    message.permalinks = list(history.permalinks(message.content))
                for each in message.attachments:
                    if each.url and self._can_fetch(each.url):
                        self._link_count += 1
                        self._links = [*self._links, each.url][-TRIED_LINKS:]
                yield message

    async def _try_links(self) -> str | None:
        """Return the reason why none of the tried links gives a file, or None if one does."""
        for url in self._links:
            try:
                async for _ in self.file(url, 0):
                    pass
            except SourceFailed as failure:
                return failure.reason
            except FileLost as lost:
                if lost.reason == "download_failed":
                    return "slack_unreachable"
                if lost.reason != "file_too_large":
                    continue
            return None
        return "slack_links_expired"
