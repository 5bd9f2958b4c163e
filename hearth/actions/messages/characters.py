"""Posting as a character."""

from msgspec.structs import replace

from hearth.actions.messages.automod import screen_character_name
from hearth.core.errors import invalid_form
from hearth.core.messages.characters import PostedCharacter
from hearth.core.messages.models import MessageCreateForm
from hearth.core.messages.scheduled.models import ScheduledForm
from hearth.core.permissions import P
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
    posted = PostedCharacter(character.id, character.name, character.avatar)
    if posted.avatar is None or await metadata.asset(posted.avatar_path) is not None:
        return posted
    current = await metadata.asset(character.avatar_path)
    if current is None or current.hash != posted.avatar:  # It has just been replaced.
        return PostedCharacter(character.id, character.name)
    await scope.runtime.write([replace(current, path=posted.avatar_path)])
    return posted
