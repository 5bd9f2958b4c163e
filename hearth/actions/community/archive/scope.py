"""The anonymous reader's access to one channel. Nothing is cached, so changes apply at once."""

from collections.abc import Mapping, Sequence

from hearth.actions.community.archive.pending_deletions import drop_expired, drop_swept
from hearth.core.community.archive import rules
from hearth.core.community.archive.views import ArchiveMessage, ArchivePost
from hearth.core.errors import UNAUTHORIZED, UNKNOWN_CHANNEL, ApiError
from hearth.core.guilds.channels import FORUM_TYPES, Channel
from hearth.core.messages.models import Message, display_author
from hearth.runtime.scopes import ChannelScope, Params


class ArchiveScope(ChannelScope):
    """For the server itself, in a public channel. A hidden channel looks like an unknown one."""

    @classmethod
    def target_channel_id(cls, params: Params) -> int:
        return 0  # Crawlers must not load archived threads into the snapshot.

    def authorize(self) -> None:
        if self.caller.kind != "system":
            raise ApiError(UNAUTHORIZED)
        if not self.runtime.settings.public_archive:
            raise ApiError(UNKNOWN_CHANNEL)
        super().authorize()
        if rules.public_channel(self.snapshot, self.channel) is not self.channel:
            raise ApiError(UNKNOWN_CHANNEL)

    @property
    def is_forum(self) -> bool:
        """Whether posts start in their own threads, unlike announcements."""
        return self.channel.type in FORUM_TYPES

    async def filter_public(self, messages: Sequence[Message]) -> list[Message]:
        """Return the messages that the reader may see."""
        user_ids = {id for message in messages for id in rules.contributor_ids(message)}
        choices = await self.runtime.metadata.archive_choices(self.guild.id, user_ids)
        for id in {message.author_id for message in messages if message.by_webhook}:
            webhook = self.snapshot.webhooks.get(id)
            if not (webhook and await self.runtime.sanctions.is_suspended(webhook.user_id or 0)):
                choices[id] = "app"
        public = [item for item in messages if rules.is_public_message(self.channel, item, choices)]
        return await drop_expired(self, await drop_swept(self, public))

    async def render_messages(self, public: Sequence[Message]) -> list[ArchiveMessage]:
        """Render a page of public messages. Mentions name only its authors and public channels."""
        runtime, snapshot = self.runtime, self.snapshot
        author_ids = {message.author_id for message in public if not message.by_webhook}
        await runtime.load_users(author_ids)
        authors = {id: self._display_name(id) for id in author_ids}
        message_ids = {message.id for message in public}
        rendered: list[ArchiveMessage] = []
        for message in public:
            text, names = rules.own_text(message), dict[int, str]()
            for id in rules.mentioned_ids(text):
                if id in authors:
                    names[id] = authors[id]
                elif channel := rules.public_channel(snapshot, snapshot.channels.get(id)):
                    names[id] = channel.name
            author = display_author(message, runtime.user(message.author_id))
            reply_to = message.reference and message.reference.message_id
            rendered.append(
                ArchiveMessage(
                    id=message.id,
                    author=authors.get(author.id, author.username),
                    is_bot=author.bot,
                    text=rules.redact(text, names),
                    names=names,
                    files=rules.own_files(message),
                    edited_at_ms=message.edited_at_ms,
                    reply_to=reply_to if reply_to in message_ids else None,
                )
            )
        return rendered

    async def render_posts(
        self, firsts: Sequence[ArchiveMessage], threads: Mapping[int, Channel]
    ) -> list[ArchivePost]:
        """Add titles and tags. A changed title needs the consent of whoever changed it."""
        channel, metadata = self.channel, self.runtime.metadata
        renamers = {thread.renamed_by for thread in threads.values() if thread.renamed_by}
        choices = await metadata.archive_choices(self.guild.id, renamers) if renamers else {}
        posts: list[ArchivePost] = []
        for first in firsts:
            # Anyone may have named an announcement's thread.
            thread = threads.get(first.id) if self.is_forum else None
            if thread and (
                thread.renamed_by is None
                or rules.has_consent(
                    channel, choices.get(thread.renamed_by), in_public=thread.renamed_in_public
                )
            ):
                title = rules.redact(thread.name)
            else:
                title = ""
            applied = thread.applied_tags if thread else ()
            tags = [tag.name for tag in channel.available_tags if tag.id in applied and tag.name]
            posts.append(ArchivePost(id=first.id, title=title, tags=tags, first=first))
        return posts

    def _display_name(self, user_id: int) -> str:
        member, user = self.snapshot.members.get(user_id), self.runtime.user(user_id)
        return (member and member.nick) or user.global_name or user.username
