"""The answers of forum posts, and the summary of their replies."""

from collections.abc import Iterable

from msgspec import UNSET, Struct, UnsetType
from msgspec.structs import replace

from hearth.core.messages.models import USER_MESSAGE_TYPES, Message, MessageObject
from hearth.core.serialization import Form, Snowflake
from hearth.core.threads.models import ThreadCount, ThreadObject
from hearth.core.validation import FormProblem


class AnswerPut(Form, kw_only=True):
    """Request body for set_post_answer: a reply in the post, or another post of the guild."""

    message_id: Snowflake | None = None
    post_id: Snowflake | None = None

    def problems(self) -> Iterable[FormProblem]:
        """Check that the body names exactly one answer."""
        if (self.message_id is None) == (self.post_id is None):
            yield ("message_id",), "BASE_TYPE_REQUIRED", "Give either message_id or post_id."


class PostAnswerObject(Struct, gc=False, kw_only=True):
    """A post's answer. It is empty if the post is open, or if the reader can't read its answer."""

    message: MessageObject | UnsetType = UNSET
    post: ThreadObject | UnsetType = UNSET


def is_reply(message: Message) -> bool:
    """Return whether a post's message is a reply: neither its first nor a system message."""
    return message.id != message.channel_id and message.type in USER_MESSAGE_TYPES


def with_replies(count: ThreadCount, messages: Iterable[Message]) -> ThreadCount:
    """Add messages to a post's summary. Their order and any repetition make no difference."""
    for reply in filter(is_reply, messages):
        is_other_author = reply.author_id != count.last_author_id
        if reply.id > count.last_reply_id:
            count = replace(
                count,
                last_reply_id=reply.id,
                last_author_id=reply.author_id,
                other_reply_id=count.last_reply_id if is_other_author else count.other_reply_id,
            )
        elif is_other_author and reply.id > count.other_reply_id:
            count = replace(count, other_reply_id=reply.id)
    return count
