"""Reads everything that the source of an import offers."""

from hearth.core.imports.foreign import ForeignChannel, ForeignMember, ForeignMessage, SourceSurvey
from hearth.core.imports.ports import ImportSource
from hearth.core.imports.reasons import REASONS


class SourceContents:
    """All answers of a source."""

    survey: SourceSurvey
    threads: list[ForeignChannel]
    members: list[ForeignMember]
    messages: dict[int, list[ForeignMessage]]

    @property
    def losses(self) -> dict[str, int]:
        """The number of losses by reason."""
        reasons = {loss.reason for loss in self.survey.losses}
        assert reasons <= REASONS.keys()
        return {r: sum(e.count for e in self.survey.losses if e.reason == r) for r in reasons}

    def named(self, reason: str) -> list[str]:
        """Return the subjects of a reason."""
        return [loss.subject for loss in self.survey.losses if loss.reason == reason]

    def channel(self, name: str) -> ForeignChannel:
        """Return a channel or thread."""
        return next(e for e in (*self.survey.guild.channels, *self.threads) if e.name == name)

    def of(self, name: str) -> list[ForeignMessage]:
        """Return the messages of a channel or thread."""
        return self.messages[self.channel(name).id]

    def texts(self, name: str) -> list[str]:
        """Return the texts of a channel or thread."""
        return [item.content for item in self.of(name)]


async def read_all(source: ImportSource) -> SourceContents:
    """Read a source and close it. Check its order, its survey, and that it can go on halfway."""
    read = SourceContents()
    try:
        read.survey = await source.survey()
        read.threads = [item async for page in source.iter_threads() for item in page]
        read.members = [item async for page in source.iter_members() for item in page]
        read.messages = {}
        for channel in *read.survey.guild.channels, *read.threads:
            whole = read.messages[channel.id] = await _messages(source, channel.id, 0)
            ids = [item.id for item in whole]
            assert ids == sorted(set(ids))
            counted = [item for item in read.messages[channel.id] if not item.synthetic]
            assert len(counted) == read.survey.messages.get(channel.id, 0)
            if half := len(ids) // 2:
                assert await _messages(source, channel.id, ids[half - 1]) == whole[half:]
    finally:
        await source.close()
    return read


async def _messages(source: ImportSource, channel_id: int, after: int) -> list[ForeignMessage]:
    return [item async for page in source.iter_messages(channel_id, after) for item in page]
