"""Applies USE_EXTERNAL_EMOJIS and the role limits of emojis to the text of a message."""

import re

from hearth.core.permissions import P
from hearth.world.scopes import InChannel

_CUSTOM_EMOJI = re.compile(r"<a?(:\w{1,32}:)([0-9]{1,20})>")


async def with_usable_emojis(here: InChannel, content: str) -> str:
    """Return a text in which emojis that the author may not use are plain `:name:`."""
    member = here.member
    if member is None or not _CUSTOM_EMOJI.search(content):
        return content
    external, own = here.may(P.USE_EXTERNAL_EMOJIS), set[int]()
    if not external and here.who.kind == "bot":
        own = {emoji.id for emoji in await here.world.directory.application_emojis(member.user_id)}

    def shown(match: re.Match[str]) -> str:
        emoji = here.snapshot.emojis.get(int(match[2]))
        if emoji is None:
            usable = external or int(match[2]) in own
        else:
            usable = not emoji.roles or bool({*emoji.roles} & {member.guild_id, *member.roles})
        return match[0] if usable else match[1]

    return _CUSTOM_EMOJI.sub(shown, content)
