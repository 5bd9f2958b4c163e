"""Posting as a character."""

from collections.abc import Iterable

from msgspec.structs import replace

from hearth.actions.messages.automod import screen_character_name
from hearth.core.errors import invalid_form
from hearth.core.messages.characters import CHARACTER_USER_MARKER, PostedCharacter
from hearth.core.messages.models import Message, MessageCreateForm
from hearth.core.messages.scheduled.models import ScheduledForm
from hearth.core.permissions import P
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope


async def resolve_character(scope: ChannelScope, body: MessageCreateForm) -> PostedCharacter | None:
    """Return the character that a request names, or raise if the caller can't post as it here."""
    if body.character_id is None:
        return None
    scope.require(P.USE_CHARACTERS)
    if isinstance(body, ScheduledForm) and body.character is not None:
        character = body.character
    else:
        character = await _freeze(scope, body.character_id)
    if scope.snapshot.automod_rules:
        await screen_character_name(scope, character.name)
    return character


async def _freeze(scope: ChannelScope, character_id: int) -> PostedCharacter:
    """Return one of the caller's characters, with an avatar that outlasts later changes."""
    metadata = scope.runtime.metadata
    character = await metadata.character(scope.caller.user_id, character_id)
    if character is None:
        text = "This character doesn't exist. Choose another one."
        raise invalid_form((("character_id",), "CHARACTER_UNKNOWN", text))
    await _mark_user(scope.runtime, character.user_id)
    posted = PostedCharacter(character.id, character.name, character.avatar)
    if posted.avatar is None or await metadata.asset(posted.avatar_path) is not None:
        return posted
    current = await metadata.asset(character.avatar_path)
    if current is None or current.hash != posted.avatar:  # It has just been replaced.
        return PostedCharacter(character.id, character.name)
    await scope.runtime.write([replace(current, path=posted.avatar_path)])
    return posted


async def mark_character_authors(runtime: Runtime, messages: Iterable[Message]) -> None:
    """Let erasure find the characters of messages that are about to be imported or reassigned."""
    for user_id in {message.author_id for message in messages if message.character}:
        await _mark_user(runtime, user_id)


async def _mark_user(runtime: Runtime, user_id: int) -> None:
    marker = f"{CHARACTER_USER_MARKER}{user_id}"
    if not await runtime.metadata.cursor(marker):
        await runtime.metadata.set_cursors({marker: 1})
