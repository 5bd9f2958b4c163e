"""Applies USE_EXTERNAL_EMOJIS and the role limits of emojis to the text of a message."""

import re
from itertools import count

from hearth.core.permissions import P
from hearth.core.text.markdown import parse
from hearth.runtime.scopes import ChannelScope

_CUSTOM_EMOJI = re.compile(r"<a?(:\w{1,32}:)([0-9]{1,20})>")


async def with_usable_emojis(scope: ChannelScope, content: str) -> str:
    """Turn emojis that the author may not use into plain `:name:`, except in code."""
    member = scope.member
    if member is None or not _CUSTOM_EMOJI.search(content):
        return content
    external, own = scope.has_permission(P.USE_EXTERNAL_EMOJIS), set[int]()
    if not external and scope.caller.kind == "bot":
        own = {
            emoji.id
            for emoji in await scope.runtime.metadata.list_application_emojis(member.user_id)
        }
    in_code, indexes = _emojis_in_code(content), count()

    def substitute(match: re.Match[str]) -> str:
        emoji = scope.snapshot.emojis.get(int(match[2]))
        if emoji is None:
            usable = external or int(match[2]) in own
        else:
            usable = not emoji.roles or bool({*emoji.roles} & {member.guild_id, *member.roles})
        return match[0] if next(indexes) in in_code or usable else match[1]

    return _CUSTOM_EMOJI.sub(substitute, content)


def _emojis_in_code(content: str) -> set[int]:
    """Return the indexes of the emojis that readers see as code."""
    if "`" not in content:
        return set()
    # Tokens have no positions, so each emoji carries its index in place of its ID.
    indexes = count()
    numbered = _CUSTOM_EMOJI.sub(
        lambda m: f"{content[m.start() : m.start(2)]}{next(indexes):0{len(m[2])}}>", content
    )
    code = (text for kind, text in parse(numbered) if kind in ("code", "math"))
    return {int(match[2]) for text in code for match in _CUSTOM_EMOJI.finditer(text)}
