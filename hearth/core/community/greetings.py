"""The greeting for new members: its request, its response and its text."""

import re
from collections.abc import Iterator, Sequence
from typing import Annotated, Literal

from msgspec import Meta, Struct

from hearth.core.messages.limits import BOT_MESSAGE_LENGTH
from hearth.core.serialization import Form, Snowflake
from hearth.core.text.unicode import truncate
from hearth.core.validation import FormProblem

MAX_GREETING_LENGTH = 1500

MAX_NAMED_MEMBERS = 10
"""A greeting for more members than this only counts the others."""

GREET_MEMBERS = "greet_members"
"""The operation that follows each commit that admits members."""

GreetingPause = Literal["no_destination", "sender_gone", "sender_restricts_dms"]

# Owners paste their text from MEE6, Carl-bot or Dyno, so those bots' names work too.
_PLACEHOLDER = re.compile(
    r"\{(?:(?P<member>mention|username|(?:member|user)(?:\.(?:mention|name|username))?)"
    r"|(?P<community>community|(?:server|guild)(?:\.name)?)"
    r"|(?P<count>count|(?:server\.|guild\.)?member_?count|server\(members\)))\}",
    re.IGNORECASE,
)
_MARKUP = re.compile(r"[\\*_~`|<>@#\[\]]|:(?=/)|^-|(?<=[0-9])\.(?= |$)")


class GreetingPut(Form, kw_only=True):
    """Request body for put_guild_greeting. Without a channel, the greeting is a DM."""

    text: Annotated[str, Meta(min_length=1, max_length=MAX_GREETING_LENGTH)]
    channel_id: Snowflake | None = None

    def problems(self) -> Iterator[FormProblem]:
        """Reject a blank text."""
        if not self.text.strip():
            yield ("text",), "BASE_TYPE_REQUIRED", "This field is required"


class GuildGreetingObject(Struct, gc=False, kw_only=True):
    """A guild's greeting, which goes to `channel_id`, or is a DM from `sender_id`.

    `paused` says why it isn't being sent.
    """

    text: str
    channel_id: str | None
    sender_id: str | None
    paused: GreetingPause | None


class AdmittedMembers(Struct):
    """The members whom one commit has admitted, and the guild's size after it."""

    user_ids: list[int]
    member_count: int


def escape_name(name: str) -> str:
    """Return Markdown that shows a name literally, without links or mentions."""
    return _MARKUP.sub(r"\\\g<0>", name)


def render_greeting(text: str, user_ids: Sequence[int], guild_name: str, member_count: int) -> str:
    """Return a greeting with its placeholders filled in.

    Members appear as mentions. Their names thus never enter the text, where they could add markup
    or outlast the account.
    """
    members = ", ".join(f"<@{user_id}>" for user_id in user_ids[:MAX_NAMED_MEMBERS])
    if len(user_ids) > MAX_NAMED_MEMBERS:
        members += f" (+{len(user_ids) - MAX_NAMED_MEMBERS})"
    values = {"member": members, "community": escape_name(guild_name), "count": str(member_count)}
    content = _PLACEHOLDER.sub(lambda found: values[str(found.lastgroup)], text)
    return truncate(content, BOT_MESSAGE_LENGTH)
