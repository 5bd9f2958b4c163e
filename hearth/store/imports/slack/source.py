"""The source that reads the export of a Slack workspace."""

from collections.abc import AsyncIterator, Iterator

from hearth.core.imports.foreign import ForeignMessage, ImportLoss, SourceSurvey
from hearth.core.imports.ports import FileHost, FileUnavailableError, ImportSourceError
from hearth.core.imports.slack_ids import STARTER_BIT
from hearth.store.imports.archive import ImportArchive
from hearth.store.imports.file_source import FileLossTracker, FileSource
from hearth.store.imports.slack.history import SlackHistory
from hearth.store.imports.slack.messages import SlackMessageConverter
from hearth.store.imports.slack.workspace import SlackWorkspace

SAMPLED_LINKS = 3
"""How many file links the survey probes to detect expiry."""

_ESTIMATED_DOWNLOAD_S = 0.3
"""Estimated download time per file."""

_THREAD_STARTER = 21


class SlackSource(FileSource):
    """A Slack workspace export. Without a `host`, only files inside the export are imported."""

    def __init__(self, archive: ImportArchive, host: FileHost | None = None) -> None:
        super().__init__(archive)
        self._host = host
        self._parts: tuple[SlackWorkspace, SlackHistory, SlackMessageConverter] | None = None
        self._links: list[str] = []
        self._link_count = 0

    async def survey(self) -> SourceSurvey:
        """Survey the export, and check whether its file links still work."""
        self._links, self._link_count = [], 0
        survey = await super().survey()
        survey.waiting_s = self._link_count * _ESTIMATED_DOWNLOAD_S
        if self._links and (reason := await self._probe_links()):
            survey.losses.append(ImportLoss(reason=reason, count=self._link_count))
        return survey

    def read_file(self, url: str, max_bytes: int) -> AsyncIterator[bytes]:
        """Yield a file of the export, or one from Slack's file host.

        Raises `FileUnavailableError`.
        """
        if self._host and self._host.can_fetch(url):
            return self._host.read(url, max_bytes)
        return super().read_file(url, max_bytes)

    async def close(self) -> None:
        """Close the export and the connections."""
        await super().close()
        if self._host:
            await self._host.close()

    def _can_fetch(self, url: str) -> bool:
        return self._host is not None and self._host.can_fetch(url)

    def _build_index(self) -> Iterator[None]:
        self._losses = losses = FileLossTracker()
        workspace = SlackWorkspace(self._archive, losses, self._can_fetch)
        yield from workspace.read()
        history = SlackHistory(self._archive, workspace, losses)
        yield from history.read()
        for timeline in history.timelines.values():
            if timeline.thread and timeline.starter and timeline.starter.user:
                timeline.thread.owner_id = workspace.get_author(timeline.starter).id
        self._parts = (
            workspace,
            history,
            SlackMessageConverter(self._archive, workspace, self._can_fetch),
        )
        self._threads = [
            timeline.thread for timeline in history.timelines.values() if timeline.thread
        ]
        self._members = workspace.members
        self._guild = workspace.build_guild()

    def _read_messages(
        self, channel_id: int, after: int, losses: FileLossTracker
    ) -> Iterator[ForeignMessage]:
        assert self._parts
        workspace, history, converter = self._parts
        timeline = history.timelines.get(channel_id)
        if timeline is None:
            return
        if timeline.starter and channel_id | STARTER_BIT > after:
            author = workspace.get_author(timeline.starter)
            yield ForeignMessage(
                id=channel_id | STARTER_BIT,
                author=author,
                type=_THREAD_STARTER,
                webhook_id=None if timeline.starter.user else author.id,
                synthetic=True,
            )
        for id, raw in history.messages(channel_id, after):
            if message := converter.convert(id, raw, timeline.conversation, losses):
                if "/archives/" in message.content:
                    message.permalinks = list(history.permalinks(message.content))
                for attachment in message.attachments:
                    if attachment.url and self._can_fetch(attachment.url):
                        self._link_count += 1
                        self._links = [*self._links, attachment.url][-SAMPLED_LINKS:]
                yield message

    async def _probe_links(self) -> str | None:
        """Return why all sampled links fail, or None if one works."""
        for url in self._links:
            try:
                async for _ in self.read_file(url, 0):
                    pass
            except ImportSourceError as failure:
                return failure.reason
            except FileUnavailableError as error:
                if error.reason == "download_failed":
                    return "slack_unreachable"
                if error.reason != "file_too_large":
                    continue
            return None
        return "slack_links_expired"
