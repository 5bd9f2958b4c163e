"""Forum post models. A post is a thread that shares its ID with its first message."""

from collections.abc import Iterable

from msgspec import UNSET, UnsetType

from hearth.core.messages.models import MessageCreateForm, MessageObject
from hearth.core.messages.search.models import FoundMessageObject
from hearth.core.threads.forums import AppliedTags
from hearth.core.threads.models import FoundThreadsObject, ThreadCreateBody, ThreadObject
from hearth.core.users.models import UserObject
from hearth.core.validation import FormProblem


class ThreadOrPostBody(ThreadCreateBody, kw_only=True):
    """Request body for create_thread.

    `message` and `applied_tags` are for forums and media channels.
    """

    message: MessageCreateForm | None = None
    applied_tags: AppliedTags | None = None

    def problems(self) -> Iterable[FormProblem]:
        """Yield validation errors for the first message."""
        for path, code, text in self.message.problems() if self.message else ():
            yield ("message", *path), code, text


class PostObject(ThreadObject, gc=False, kw_only=True):
    """A new post with its first message."""

    message: MessageObject


class FoundPostsObject(FoundThreadsObject, gc=False, kw_only=True):
    """A page of a search. In a forum it has the first messages, except deleted ones."""

    first_messages: list[MessageObject] | UnsetType = UNSET
    users: list[UserObject] | UnsetType = UNSET
    """In a forum, the authors of the posts and of their last replies. A Hearth extension."""
    matching_messages: list[FoundMessageObject] | UnsetType = UNSET
    """With `text`, the newest message that matches in each thread. A Hearth extension."""
    doing_deep_historical_index: bool | UnsetType = UNSET
    """With `text`, true if some messages can't be searched yet. A Hearth extension."""
