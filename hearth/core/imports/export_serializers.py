"""Converts stored objects to the foreign model for a guild export."""

from collections.abc import Callable, Mapping, Sequence
from functools import cache
from typing import Any

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.bots.interactions.message_metadata import USER_COMMAND, InteractionType
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.models import Snapshot
from hearth.core.imports.export_format import to_export_json
from hearth.core.imports.foreign import (
    ForeignAttachment,
    ForeignChannel,
    ForeignColors,
    ForeignDefaultReaction,
    ForeignEmoji,
    ForeignGuild,
    ForeignInteraction,
    ForeignMessage,
    ForeignOverwrite,
    ForeignReaction,
    ForeignReference,
    ForeignRole,
    ForeignSticker,
    ForeignTag,
    ForeignThreadState,
    ForeignUser,
)
from hearth.core.imports.messages import find_custom_emojis
from hearth.core.imports.role_menus import serialize_role_menus
from hearth.core.imports.sanitize import Json
from hearth.core.messages.expressions.emojis import Emoji
from hearth.core.messages.expressions.stickers import StickerItem
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.log import MarkCount
from hearth.core.messages.models import CONTENT_FLAGS, Message
from hearth.core.messages.polls.models import (
    VOTER_MARK,
    Poll,
    poll_object,
    results_object,
    vote_mark,
)
from hearth.core.messages.previews.embed_images import portable_embeds
from hearth.core.messages.reactions import REACTION_PREFIX, emoji_from_mark
from hearth.core.serialization import timestamp
from hearth.core.threads.models import DEFAULT_ARCHIVE_MINUTES, Thread

ImageFiles = Mapping[str, str | None]
"""Image file names in the export, by `Asset` path."""

Marks = Sequence[tuple[MarkCount, Sequence[int]]]
"""The reactions and votes of a message, each with its users."""


def guild_image_paths(snapshot: Snapshot) -> list[str]:
    """Return the asset paths that `serialize_guild` references."""
    guild = snapshot.required_guild
    return [
        f"icons/{guild.id}",
        f"banners/{guild.id}",
        *(f"role-icons/{role.id}" for role in snapshot.roles.values() if role.icon),
        *(f"emojis/{id}" for id in snapshot.emojis),
        *(f"stickers/{id}" for id in snapshot.stickers),
    ]


def serialize_guild(snapshot: Snapshot, images: ImageFiles) -> ForeignGuild:
    """Return a guild with its roles, channels, emojis and stickers."""
    guild = snapshot.required_guild
    return ForeignGuild(
        **_shared_fields(guild, ForeignGuild),
        icon_url=images.get(f"icons/{guild.id}"),
        banner_url=images.get(f"banners/{guild.id}"),
        role_menus=serialize_role_menus(snapshot.role_menus.values()),
        auto_role_id=guild.auto_role and guild.auto_role.role_id,
        roles=[
            ForeignRole(
                **_shared_fields(role, ForeignRole),
                colors=None
                if role.secondary_color is None
                else ForeignColors(**_shared_fields(role, ForeignColors)),
                icon_url=images.get(f"role-icons/{role.id}"),
            )
            for role in snapshot.roles.values()
        ],
        channels=[_serialize_channel(channel) for channel in snapshot.channels.values()],
        emojis=[
            ForeignEmoji(**_shared_fields(item, ForeignEmoji), url=images.get(f"emojis/{id}"))
            for id, item in snapshot.emojis.items()
        ],
        stickers=[
            ForeignSticker(**_shared_fields(item, ForeignSticker), url=images.get(f"stickers/{id}"))
            for id, item in snapshot.stickers.items()
        ],
    )


def _shared_fields(stored: Struct, kind: type[Struct], *, exclude: Sequence[str] = ()) -> Json:
    """Return the stored object's fields that also exist on the foreign type `kind`."""
    fields: Json = {}
    for name in _shared_names(type(stored), kind):
        value: Any = getattr(stored, name)
        if value is not None and name not in exclude:
            fields[name] = [*value] if isinstance(value, tuple) else value
    return fields


@cache
def _shared_names(stored: type[Struct], foreign: type[Struct]) -> list[str]:
    return [name for name in foreign.__struct_fields__ if hasattr(stored, name)]


def _serialize_channel(channel: Channel) -> ForeignChannel:
    id, name = channel.default_reaction_id, channel.default_reaction_name
    return ForeignChannel(
        **_shared_fields(channel, ForeignChannel, exclude=["available_tags"]),
        permission_overwrites=[
            ForeignOverwrite(**_shared_fields(overwrite, ForeignOverwrite))
            for overwrite in channel.overwrites
        ],
        available_tags=[
            ForeignTag(**_shared_fields(tag, ForeignTag)) for tag in channel.available_tags
        ],
        default_reaction_emoji=ForeignDefaultReaction(emoji_id=id, emoji_name=name)
        if id or name
        else None,
    )


def serialize_thread(thread: Thread) -> ForeignChannel:
    """Return a thread or post with its members."""
    channel = thread.channel
    state = ForeignThreadState(
        archived=channel.archived,
        locked=channel.locked,
        invitable=channel.invitable,
        auto_archive_duration=channel.auto_archive_duration or DEFAULT_ARCHIVE_MINUTES,
        archive_timestamp=_optional_timestamp(channel.archive_changed_ms),
        create_timestamp=_optional_timestamp(channel.created_at_ms),
    )
    return replace(
        _serialize_channel(channel), thread_metadata=state, member_ids=sorted(thread.members)
    )


def _optional_timestamp(wall_ms: int | None) -> str | None:
    return None if wall_ms is None else timestamp(wall_ms)


def message_emojis(message: Message, marks: Marks) -> list[ForeignEmoji]:
    """Return the custom emojis in the texts and reactions of a message."""
    text = message.text + (message.embeds or b"").decode()
    if not marks and "<" not in text:
        return []
    used = (
        emoji_from_mark(mark_count.name, mark_count.label, {})
        for mark_count, _ in marks
        if mark_count.name[:1] == REACTION_PREFIX
    )
    reactions = [ForeignEmoji(**_shared_fields(emoji, ForeignEmoji)) for emoji in used if emoji.id]
    return [*find_custom_emojis(text), *reactions]


def message_image_paths(message: Message, marks: Marks) -> list[str]:
    """Return the asset paths that `MessageExporter.serialize` references."""
    paths: list[str] = []
    if message.stickers:
        paths += [f"stickers/{sticker.id}" for sticker in message.stickers]
    if emojis := message_emojis(message, marks):
        paths += [f"emojis/{emoji.id}" for emoji in emojis]
    if (via := message.via) and via.avatar:
        paths.append(f"avatars/{via.webhook_id}/{via.avatar}")
    if (character := message.character) and character.avatar:
        paths.append(character.avatar_path)
    return paths


class MessageExporter(Struct, kw_only=True):
    """Serializes messages. `file` returns an attachment's file name in the export."""

    users: Mapping[int, ForeignUser]
    images: ImageFiles
    emojis: Mapping[int, Emoji]
    file: Callable[[Attachment], str]

    def serialize(self, message: Message, marks: Marks, pinned_at_ms: int | None) -> ForeignMessage:
        """Return a message with its reactions and votes."""
        reference, via, interaction = message.reference, message.via, message.interaction
        if via is not None and via.name is not None:
            image = self.images.get(f"avatars/{via.webhook_id}/{via.avatar}")
            author = ForeignUser(id=via.webhook_id, username=via.name, bot=True, avatar_url=image)
        else:
            author = self.users[message.author_id]
        result = self._serialize_content(message, author)
        if (forward := message.forward) is not None:
            inner = replace(result, type=forward.type, flags=result.flags & int(CONTENT_FLAGS))
            snapshot = to_export_json(
                replace(inner, edited_timestamp=_optional_timestamp(forward.edited_at_ms))
            )
            del snapshot["id"], snapshot["author"]
            snapshot["timestamp"] = timestamp(forward.created_at_ms)
            result = ForeignMessage(id=message.id, author=author, flags=result.flags)
            result.message_snapshots = [{"message": snapshot}]
        result.pinned, result.pinned_at = (
            pinned_at_ms is not None,
            _optional_timestamp(pinned_at_ms),
        )
        result.webhook_id = author.id if message.by_webhook else None
        result.application_id, result.tts = via and via.application_id, message.tts
        result.roll_number = message.roll_number
        if (character := message.character) and not author.username.startswith("deleted_user"):
            image = self.images.get(character.avatar_path)
            result.character = ForeignUser(
                id=character.id, username=character.name, avatar_url=image
            )
        if emojis := message_emojis(message, marks):
            result.emojis = [
                replace(emoji, url=url)
                for emoji in emojis
                if emoji.id not in self.emojis and (url := self.images.get(f"emojis/{emoji.id}"))
            ] or ()
        if reference is not None:
            result.message_reference = ForeignReference(
                **_shared_fields(reference, ForeignReference)
            )
            result.message_reference.message_id = reference.message_id or None
        if interaction is not None and interaction.type == InteractionType.COMMAND:
            user = self.users[interaction.user_id]
            result.interaction = ForeignInteraction(
                id=interaction.id, name=interaction.name, user=user
            )
            if interaction.command_type == USER_COMMAND:
                result.interaction.target_user = self.users.get(interaction.target_id or 0)
            else:
                result.interaction.target_message_id = interaction.target_id
        if message.poll is not None:
            result.poll, result.voters = self._serialize_poll(message.poll, marks)
        if marks:
            reactions = (mark for mark in marks if mark[0].name[:1] == REACTION_PREFIX)
            result.reactions = [self._serialize_reaction(*mark) for mark in reactions]
        return result

    def _serialize_content(self, message: Message, author: ForeignUser) -> ForeignMessage:
        source = message.forward or message
        result = ForeignMessage(
            id=message.id,
            author=author,
            type=message.type,
            content=message.content,
            flags=message.flags,
            edited_timestamp=_optional_timestamp(message.edited_at_ms),
            mention_everyone=message.mention_everyone,
        )
        # The JSON leaves out a default, but not an empty list.
        if source.mentions:
            result.mentions = [self.users[id] for id in source.mentions]
        if source.mention_roles:
            result.mention_roles = list(source.mention_roles)
        if message.attachments:
            result.attachments = [*map(self._serialize_attachment, message.attachments)]
        if message.stickers:
            result.sticker_items = [*map(self._serialize_sticker, message.stickers)]
        if message.embeds:
            result.embeds = msgspec.json.decode(portable_embeds(message.embeds))
        if message.components:
            result.components = msgspec.json.decode(message.components)
        return result

    def _serialize_sticker(self, sticker: StickerItem) -> ForeignSticker:
        url = self.images.get(f"stickers/{sticker.id}")
        return ForeignSticker(**_shared_fields(sticker, ForeignSticker), url=url)

    def _serialize_attachment(self, file: Attachment) -> ForeignAttachment:
        seconds = None if file.duration_ms is None else file.duration_ms / 1000
        fields = _shared_fields(file, ForeignAttachment)
        return ForeignAttachment(**fields, url=self.file(file), duration_secs=seconds)

    def _serialize_reaction(
        self, mark_count: MarkCount, user_ids: Sequence[int]
    ) -> ForeignReaction:
        emoji = ForeignEmoji(
            **_shared_fields(
                emoji_from_mark(mark_count.name, mark_count.label, self.emojis), ForeignEmoji
            )
        )
        users = [self.users[id] for id in user_ids]
        return ForeignReaction(emoji=emoji, count=len(users), users=users)

    def _serialize_poll(
        self, poll: Poll, marks: Marks
    ) -> tuple[Json, dict[int, list[ForeignUser]]]:
        by_name = {mark_count.name: user_ids for mark_count, user_ids in marks}
        voters_by_answer = {id: by_name.get(vote_mark(id), ()) for id in poll.answer_ids}
        result = poll_object(poll)
        result.results = results_object(
            poll,
            [len(voter_ids) for voter_ids in voters_by_answer.values()],
            (),
            live_voter_count=len(by_name.get(VOTER_MARK, ())),
        )
        voters = {
            id: [self.users[voter_ids] for voter_ids in ids]
            for id, ids in voters_by_answer.items()
            if ids
        }
        return msgspec.to_builtins(result), voters
