"""Member reports and ban appeals. Discord has no documented API for them."""

from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.e2ee.reports import SignedText
from hearth.core.ids import created_ms
from hearth.core.messages.files.attachments import Attachment, AttachmentObject
from hearth.core.moderation.notices import NoticeObject
from hearth.core.serialization import Snowflake, timestamp
from hearth.core.users.models import UserObject

OPEN = "open"
"""The state of a report or appeal until someone decides it."""

AUTOMOD_FAULT = "automod_fault"
"""The category of the server's own report that an automod rule has failed."""


class QuotedMessage(Struct, frozen=True, gc=False, kw_only=True):
    """A message as it was at the time of a report.

    `files` are names. Only the reported message has `attachments`, and only until the decision.
    """

    id: int
    author_id: int
    author_name: str
    content: str
    files: tuple[str, ...] = ()
    attachments: tuple[Attachment, ...] = ()
    age_restricted: bool = False
    is_verified: bool | None = None
    """For an encrypted message, whether its author has signed the text that was disclosed."""
    signed: str = ""
    """That text, which has the keys of `attachments`, and goes with them."""


class Report(Struct, frozen=True, gc=False, kw_only=True):
    """A member's report on the user `user_id`, and on their message if there is a `message_id`.

    `names` and `bio` are the user's profile at that time. A message in a thread has `parent_id`, so
    that access can be decided after the thread is gone. `seen` tells whether the reporter has read
    the outcome. The server's own reports have no reporter. A report about a direct message has no
    guild, and only operators see it.
    """

    id: int
    guild_id: int | None
    reporter_id: int | None
    user_id: int | None
    category: str
    comment: str = ""
    names: tuple[str, ...] = ()
    bio: str = ""
    channel_id: int | None = None
    channel_name: str = ""
    parent_id: int | None = None
    private_thread: bool = False
    message_id: int | None = None
    context: tuple[QuotedMessage, ...] = ()
    state: str = OPEN
    answer: str = ""
    moderator_id: int | None = None
    decided_at_ms: int | None = None
    seen: bool = False

    @property
    def attachments(self) -> list[Attachment]:
        """The files that this report keeps."""
        return [file for quote in self.context for file in quote.attachments]

    @property
    def bystander_quotes(self) -> list[QuotedMessage]:
        """The quotes that are no evidence, because the reported author didn't write them."""
        # `user_id` is None if a webhook wrote the reported message.
        reported = {quote.author_id for quote in self.context if quote.id == self.message_id}
        return [quote for quote in self.context if quote.author_id not in reported]


class Appeal(Struct, frozen=True, gc=False, kw_only=True):
    """A request to lift the ban `ban_id`. If the operator decides, there is no `moderator_id`."""

    id: int
    guild_id: int
    user_id: int
    ban_id: int
    text: str
    state: str = OPEN
    answer: str = ""
    moderator_id: int | None = None
    decided_at_ms: int | None = None
    seen: bool = False


# Responses


class QuoteObject(Struct, gc=False, kw_only=True):
    """A message in the context of a report."""

    id: str
    author_id: str
    author_name: str
    content: str
    files: tuple[str, ...]
    attachments: tuple[AttachmentObject, ...] = ()
    age_restricted: bool = False
    is_verified: bool | UnsetType = UNSET
    """Present for an encrypted message. If false, `content` is only the reporter's word."""
    signed: str | UnsetType = UNSET
    """The signed text that the reporter has disclosed. It has the keys of `attachments`."""


class Case(Struct, gc=False, kw_only=True):
    """The parts that reports and appeals share in responses."""

    id: str
    guild_id: str | None
    created_at: str
    state: str
    answer: str
    decided_at: str | None


class MyReportObject(Case, gc=False, kw_only=True):
    """A report as its reporter sees it: without the context and the moderator's name."""

    guild_name: str
    names: tuple[str, ...]
    message_id: str | None
    category: str
    comment: str
    seen: bool


class FiledReportObject(MyReportObject, gc=False, kw_only=True):
    """A report that was just made. `has_reader` tells whether any moderator can see it now."""

    has_reader: bool


class ReportObject(Case, gc=False, kw_only=True):
    """A report as moderators see it."""

    reporter: UserObject | None
    user: UserObject | None
    moderator: UserObject | None
    category: str
    comment: str
    names: tuple[str, ...]
    bio: str
    channel_id: str | None
    channel_name: str
    message_id: str | None
    context: list[QuoteObject]


class MyAppealObject(Case, gc=False, kw_only=True):
    """An appeal as its author sees it."""

    text: str
    seen: bool


class AppealObject(Case, gc=False, kw_only=True):
    """An appeal as moderators and the operator see it."""

    text: str
    user: UserObject
    moderator: UserObject | None
    guild_name: str
    ban_reason: str | None


class MyBanObject(Struct, gc=False, kw_only=True):
    """A ban as the banned user sees it. After an accepted appeal, it is `lifted`."""

    guild_id: str
    guild_name: str
    reason: str | None
    lifted: bool
    appeal: MyAppealObject | None
    can_appeal: bool


class MyCasesObject(Struct, gc=False, kw_only=True):
    """A user's own reports, bans and moderation notices, newest first."""

    reports: list[MyReportObject]
    bans: list[MyBanObject]
    notices: list[NoticeObject]


def case_fields(case: Report | Appeal) -> dict[str, Any]:
    """Return the fields of `Case` for a report or an appeal."""
    return {
        "id": str(case.id),
        "guild_id": None if case.guild_id is None else str(case.guild_id),
        "created_at": timestamp(created_ms(case.id)),
        "state": case.state,
        "answer": case.answer,
        "decided_at": None if case.decided_at_ms is None else timestamp(case.decided_at_ms),
    }


# Requests

Text = Annotated[str, Meta(max_length=1000)]


class ReportCreate(Struct, kw_only=True):
    """Body of report_member."""

    category: Literal["spam", "harassment", "hate", "sexual", "danger", "other"]
    comment: Text = ""


class MessageReportCreate(ReportCreate, kw_only=True):
    """Body of report_message. `signed` is the decrypted, signed text of an encrypted message."""

    signed: SignedText = ""


class ReportDecision(Struct, kw_only=True):
    """Body of decide_report. The reporter reads the `answer`."""

    state: Literal["actioned", "dismissed"]
    answer: Text = ""


class AppealCreate(Struct, kw_only=True):
    """Body of appeal_ban."""

    text: Annotated[str, Meta(min_length=1, max_length=2000)]


class AppealDecision(Struct, kw_only=True):
    """Body of decide_appeal. The banned user reads the `answer`."""

    state: Literal["accepted", "denied"]
    answer: Text = ""


class QueueQuery(Struct, kw_only=True):
    """Query parameters for list_reports and list_appeals, which return the newest first."""

    decided: bool = False
    before: Snowflake | None = None
    limit: Annotated[int, Meta(ge=1, le=100)] = 50
