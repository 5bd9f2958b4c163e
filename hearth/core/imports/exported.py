"""Describes stored objects in the foreign model, for the export of a community."""

from collections.abc import Callable, Mapping, Sequence

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.embed_images import portable_embeds
from hearth.core.imports.export_format import written
from hearth.core.imports.fitting import Json
from hearth.core.imports.foreign import (
    ForeignAttachment,
    ForeignChannel,
    ForeignChoice,
    ForeignColors,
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
from hearth.core.imports.messages import emojis_in
from hearth.core.models.attachments import Attachment
from hearth.core.models.channels import Channel
from hearth.core.models.emojis import Emoji
from hearth.core.models.guilds import Snapshot
from hearth.core.models.interaction_metadata import USER_COMMAND, InteractionType
from hearth.core.models.messages import CONTENT_FLAGS, Message
from hearth.core.models.polls import Poll, poll_object, results_object, vote_mark
from hearth.core.models.reactions import FAMILY, emoji_of
from hearth.core.models.threads import DEFAULT_MINUTES, Thread
from hearth.core.ports.message_log import Tally
from hearth.core.wire import timestamp

Pictures = Mapping[str, str | None]
"""The files of pictures in the export, by the path of their `Asset`."""

Marks = Sequence[tuple[Tally, Sequence[int]]]
"""The reactions and votes of a message, each with its users."""


def pictures_of_guild(snapshot: Snapshot) -> list[str]:
    """Return the paths of the pictures that `exported_guild` names."""
    guild = snapshot.the_guild
    return [
        f"icons/{guild.id}",
        f"banners/{guild.id}",
        *(f"role-icons/{each.id}" for each in snapshot.roles.values() if each.icon),
        *(f"emojis/{id}" for id in snapshot.emojis),
        *(f"stickers/{id}" for id in snapshot.stickers),
    ]


def exported_guild(snapshot: Snapshot, pictures: Pictures) -> ForeignGuild:
    """Return a guild with its roles, channels, emojis and stickers."""
    guild = snapshot.the_guild
    return ForeignGuild(
        **_alike(guild, ForeignGuild),
        icon_url=pictures.get(f"icons/{guild.id}"),
        banner_url=pictures.get(f"banners/{guild.id}"),
        roles=[
            ForeignRole(
                **_alike(each, ForeignRole),
                colors=None
                if each.secondary_color is None
                else ForeignColors(**_alike(each, ForeignColors)),
                icon_url=pictures.get(f"role-icons/{each.id}"),
            )
            for each in snapshot.roles.values()
        ],
        channels=[_channel(each) for each in snapshot.channels.values()],
        emojis=[
            ForeignEmoji(**_alike(each, ForeignEmoji), url=pictures.get(f"emojis/{id}"))
            for id, each in snapshot.emojis.items()
        ],
        stickers=[
            ForeignSticker(**_alike(each, ForeignSticker), url=pictures.get(f"stickers/{id}"))
            for id, each in snapshot.stickers.items()
        ],
    )


def _alike(stored: Struct, kind: type[Struct], *, but: Sequence[str] = ()) -> Json:
    """Return the fields that a stored object has under the same name as a foreign `kind`."""
    names = (name for name in kind.__struct_fields__ if name not in but)
    values = ((name, getattr(stored, name, None)) for name in names)
    return {name: [*v] if isinstance(v, tuple) else v for name, v in values if v is not None}  # pyright: ignore[reportUnknownVariableType]


def _channel(channel: Channel) -> ForeignChannel:
    id, name = channel.default_reaction_id, channel.default_reaction_name
    return ForeignChannel(
        **_alike(channel, ForeignChannel, but=["available_tags"]),
        permission_overwrites=[
            ForeignOverwrite(**_alike(each, ForeignOverwrite)) for each in channel.overwrites
        ],
        available_tags=[ForeignTag(**_alike(each, ForeignTag)) for each in channel.available_tags],
        default_reaction_emoji=ForeignChoice(emoji_id=id, emoji_name=name) if id or name else None,
    )


def exported_thread(thread: Thread) -> ForeignChannel:
    """Return a thread or post with its members."""
    channel = thread.channel
    state = ForeignThreadState(
        archived=channel.archived,
        locked=channel.locked,
        invitable=channel.invitable,
        auto_archive_duration=channel.auto_archive_duration or DEFAULT_MINUTES,
        archive_timestamp=_time(channel.archive_changed_ms),
        create_timestamp=_time(channel.created_at_ms),
    )
    return replace(_channel(channel), thread_metadata=state, member_ids=sorted(thread.members))


def _time(wall_ms: int | None) -> str | None:
    return None if wall_ms is None else timestamp(wall_ms)


def users_of(message: Message) -> list[int]:
    """Return the users that `Describer.message` needs, beside those of reactions and votes."""
    asked = () if message.interaction is None else message.interaction.user_ids
    wrote = [] if message.by_webhook else [message.author_id]
    return [*wrote, *(message.forward or message).mentions, *asked]


def emojis_of(message: Message, marks: Marks) -> list[ForeignEmoji]:
    """Return the custom emojis in the texts and reactions of a message."""
    used = (emoji_of(tally.name, tally.label, {}) for tally, _ in marks if tally.name[:1] == FAMILY)
    reactions = [ForeignEmoji(**_alike(each, ForeignEmoji)) for each in used if each.id]
    return [*emojis_in(message.text + (message.embeds or b"").decode()), *reactions]


def pictures_of_message(message: Message, marks: Marks) -> list[str]:
    """Return the paths of the pictures that `Describer.message` names."""
    via, paths = message.via, [f"stickers/{each.id}" for each in message.stickers]
    paths += [f"emojis/{each.id}" for each in emojis_of(message, marks)]
    return [*paths, f"avatars/{via.webhook_id}/{via.avatar}"] if via and via.avatar else paths


class Describer(Struct, kw_only=True):
    """Describes messages. `file` returns the name of an attachment's file in the export."""

    users: Mapping[int, ForeignUser]
    pictures: Pictures
    emojis: Mapping[int, Emoji]
    file: Callable[[Attachment], str]

    def message(self, message: Message, marks: Marks, pinned_at_ms: int | None) -> ForeignMessage:
        """Return a message with its reactions and votes."""
        points, via, asked = message.reference, message.via, message.interaction
        if via is not None and via.name is not None:
            picture = self.pictures.get(f"avatars/{via.webhook_id}/{via.avatar}")
            author = ForeignUser(id=via.webhook_id, username=via.name, bot=True, avatar_url=picture)
        else:
            author = self.users[message.author_id]
        made = self._content(message, author)
        if (forward := message.forward) is not None:
            inner = replace(made, type=forward.type, flags=made.flags & int(CONTENT_FLAGS))
            snapshot = written(replace(inner, edited_timestamp=_time(forward.edited_at_ms)))
            del snapshot["id"], snapshot["author"]
            snapshot["timestamp"] = timestamp(forward.created_at_ms)
            made = ForeignMessage(id=message.id, author=author, flags=made.flags)
            made.message_snapshots = [{"message": snapshot}]
        made.pinned, made.pinned_at = pinned_at_ms is not None, _time(pinned_at_ms)
        made.webhook_id = author.id if message.by_webhook else None
        made.application_id, made.tts = via and via.application_id, message.tts
        made.emojis = [
            replace(each, url=url)
            for each in emojis_of(message, marks)
            if each.id not in self.emojis and (url := self.pictures.get(f"emojis/{each.id}"))
        ] or ()
        if points is not None:
            made.message_reference = ForeignReference(**_alike(points, ForeignReference))
            made.message_reference.message_id = points.message_id or None
        if asked is not None and asked.type == InteractionType.COMMAND:
            user = self.users[asked.user_id]
            made.interaction = ForeignInteraction(id=asked.id, name=asked.name, user=user)
            if asked.command_type == USER_COMMAND:
                made.interaction.target_user = self.users.get(asked.target_id or 0)
            else:
                made.interaction.target_message_id = asked.target_id
        if message.poll is not None:
            made.poll, made.voters = self._poll(message.poll, marks)
        made.reactions = [self._reaction(*each) for each in marks if each[0].name[:1] == FAMILY]
        return made

    def _content(self, message: Message, author: ForeignUser) -> ForeignMessage:
        naming = message.forward or message
        return ForeignMessage(
            id=message.id,
            author=author,
            type=message.type,
            content=message.content,
            flags=message.flags,
            edited_timestamp=_time(message.edited_at_ms),
            mention_everyone=message.mention_everyone,
            mentions=[self.users[id] for id in naming.mentions],
            mention_roles=list(naming.mention_roles),
            attachments=[self._attachment(each) for each in message.attachments],
            sticker_items=[
                ForeignSticker(
                    **_alike(each, ForeignSticker), url=self.pictures.get(f"stickers/{each.id}")
                )
                for each in message.stickers
            ],
            embeds=msgspec.json.decode(portable_embeds(message.embeds)) if message.embeds else [],
            components=msgspec.json.decode(message.components) if message.components else [],
        )

    def _attachment(self, file: Attachment) -> ForeignAttachment:
        seconds = None if file.duration_ms is None else file.duration_ms / 1000
        alike = _alike(file, ForeignAttachment)
        return ForeignAttachment(**alike, url=self.file(file), duration_secs=seconds)

    def _reaction(self, tally: Tally, user_ids: Sequence[int]) -> ForeignReaction:
        emoji = ForeignEmoji(**_alike(emoji_of(tally.name, tally.label, self.emojis), ForeignEmoji))
        users = [self.users[id] for id in user_ids]
        return ForeignReaction(emoji=emoji, count=len(users), users=users)

    def _poll(self, poll: Poll, marks: Marks) -> tuple[Json, dict[int, list[ForeignUser]]]:
        by_name = {tally.name: user_ids for tally, user_ids in marks}
        chosen = {id: by_name.get(vote_mark(id), ()) for id in poll.answer_ids}
        shown = poll_object(poll)
        shown.results = results_object(poll, [len(each) for each in chosen.values()], ())
        voters = {id: [self.users[each] for each in ids] for id, ids in chosen.items() if ids}
        return msgspec.to_builtins(shown), voters
