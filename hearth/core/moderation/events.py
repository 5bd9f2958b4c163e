"""Events for automod (Discord topic "Gateway events") and for moderation queues."""

from typing import Any, ClassVar

from msgspec import Struct

from hearth.core.events.base import (
    USERS_ONLY_INTENT,
    AudienceKind,
    Event,
    EventContext,
    Intent,
    event,
    guild_id_field,
)
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.moderation.automod.models import (
    AutomodRule,
    RuleAction,
    action_object,
    rule_object,
)
from hearth.core.moderation.reports.visibility import ReportSubject
from hearth.core.permissions import P
from hearth.core.threads.access import NO_TIMEOUT_MS
from hearth.core.users.events import UserEvent

_RULE_INTENT, _EXECUTION_INTENT = (
    Intent.AUTO_MODERATION_CONFIGURATION,
    Intent.AUTO_MODERATION_EXECUTION,
)


@event("AUTO_MODERATION_RULE_CREATE", intent=_RULE_INTENT, needs=P.MANAGE_GUILD)
class RuleCreated(Event):
    """An automod rule was created."""

    rule: AutomodRule

    def data(self, context: EventContext) -> Any:
        return rule_object(self.rule)


@event("AUTO_MODERATION_RULE_UPDATE", intent=_RULE_INTENT, needs=P.MANAGE_GUILD)
class RuleUpdated(RuleCreated):
    """An automod rule was changed."""


@event("AUTO_MODERATION_RULE_DELETE", intent=_RULE_INTENT, needs=P.MANAGE_GUILD)
class RuleDeleted(RuleCreated):
    """An automod rule was deleted."""


class AutomodExecution(Struct, frozen=True, gc=False, kw_only=True):
    """An executed rule action. A blocked message has no ID, and a name match has no channel."""

    rule_id: int
    trigger_type: int
    action: RuleAction
    user_id: int
    channel_id: int | None
    message_id: int | None
    alert_id: int | None
    content: str
    keyword: str | None
    matched_content: str | None


@event(
    "AUTO_MODERATION_ACTION_EXECUTION",
    intent=_EXECUTION_INTENT,
    to="messages",
    needs=P.MANAGE_GUILD,
    content=True,
)
class ActionExecuted(Event):
    """An automod rule took an action. For a member's name, no channel limits the audience."""

    done: AutomodExecution

    @property
    def channel_id(self) -> int:
        return self.done.channel_id or 0

    def data(self, context: EventContext) -> Any:
        execution = self.done
        return {
            **self.redacted_data(context),
            "content": execution.content,
            "matched_content": execution.matched_content,
        }

    def redacted_data(self, context: EventContext) -> Any:
        execution = self.done
        ids = {
            "channel_id": execution.channel_id,
            "message_id": execution.message_id,
            "alert_system_message_id": execution.alert_id,
        }
        return {
            **guild_id_field(context),
            "action": action_object(execution.action),
            "rule_id": str(execution.rule_id),
            "rule_trigger_type": execution.trigger_type,
            "user_id": str(execution.user_id),
            **{name: str(value) for name, value in ids.items() if value is not None},
            "content": "",
            "matched_keyword": execution.keyword,
            "matched_content": None,
        }


class ProfileActionExecuted(ActionExecuted):
    """An automod rule took an action because of a member's name."""

    to: ClassVar[AudienceKind] = "guild"


@event("REPORTS_UPDATE", intent=USERS_ONLY_INTENT, needs=P.MODERATE_MEMBERS)
class ReportsUpdate(Event):
    """A guild's reports changed. Moderators' clients reload the list."""

    subject: ReportSubject | None = None

    def is_visible_to(self, snapshot: Snapshot, member: Member) -> bool:
        return self.subject is None or self.subject.is_visible_to(snapshot, member, NO_TIMEOUT_MS)

    def data(self, context: EventContext) -> Any:
        return guild_id_field(context)


@event("APPEALS_UPDATE", intent=USERS_ONLY_INTENT, needs=P.BAN_MEMBERS)
class AppealsUpdate(ReportsUpdate):
    """An appeal against a ban was made or decided."""


@event("CLAIM_REQUESTS_UPDATE", intent=USERS_ONLY_INTENT, needs=P.ADMINISTRATOR)
class ClaimRequestsUpdate(ReportsUpdate):
    """The requests for imported authors may have changed."""


@event("USER_CASES_UPDATE", intent=USERS_ONLY_INTENT, to="user")
class CasesUpdate(UserEvent):
    """The user has a new moderation notice or outcome of a report or appeal, or has read one."""

    def data(self, context: EventContext) -> Any:
        return {}
