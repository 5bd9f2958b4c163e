"""Events of automod (Discord topic, "Gateway events"), and of queues that wait for moderators."""

from typing import Any, ClassVar

from msgspec import Struct

from hearth.core.events.base import PEOPLE, Audience, Context, Event, Intent, event, of_guild
from hearth.core.events.social import ToUser
from hearth.core.models.automod import AutomodRule, RuleAction, action_object, rule_object
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Member
from hearth.core.permissions import P
from hearth.core.report_access import ReportSubject
from hearth.core.thread_access import NO_TIMEOUT_MS
from hearth.core.wire_names import wire_name

_RULES, _ACTIONS = Intent.AUTO_MODERATION_CONFIGURATION, Intent.AUTO_MODERATION_EXECUTION


@event("AUTO_MODERATION_RULE_CREATE", intent=_RULES, needs=P.MANAGE_GUILD)
@wire_name("RuleCreated")
class RuleCreated(Event):
    """An automod rule was created."""

    rule: AutomodRule

    def data(self, at: Context) -> Any:
        return rule_object(self.rule)


@event("AUTO_MODERATION_RULE_UPDATE", intent=_RULES, needs=P.MANAGE_GUILD)
@wire_name("RuleUpdated")
class RuleUpdated(RuleCreated):
    """An automod rule was changed."""


@event("AUTO_MODERATION_RULE_DELETE", intent=_RULES, needs=P.MANAGE_GUILD)
@wire_name("RuleDeleted")
class RuleDeleted(RuleCreated):
    """An automod rule was deleted."""


class Execution(Struct, frozen=True, gc=False, kw_only=True):
    """One action that a rule has taken. A blocked message has no ID, and a name no channel."""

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
    intent=_ACTIONS,
    to="messages",
    needs=P.MANAGE_GUILD,
    content=True,
)
@wire_name("ActionExecuted")
class ActionExecuted(Event):
    """An automod rule took an action. For a member's name, no channel limits the audience."""

    done: Execution

    @property
    def channel_id(self) -> int:
        return self.done.channel_id or 0

    def data(self, at: Context) -> Any:
        done = self.done
        return {**self.blank(at), "content": done.content, "matched_content": done.matched_content}

    def blank(self, at: Context) -> Any:
        done = self.done
        ids = {
            "channel_id": done.channel_id,
            "message_id": done.message_id,
            "alert_system_message_id": done.alert_id,
        }
        return {
            **of_guild(at),
            "action": action_object(done.action),
            "rule_id": str(done.rule_id),
            "rule_trigger_type": done.trigger_type,
            "user_id": str(done.user_id),
            **{name: str(value) for name, value in ids.items() if value is not None},
            "content": "",
            "matched_keyword": done.keyword,
            "matched_content": None,
        }


@wire_name("ProfileActionExecuted")
class ProfileActionExecuted(ActionExecuted):
    """An automod rule took an action because of a member's name."""

    to: ClassVar[Audience] = "guild"


@event("REPORTS_UPDATE", intent=PEOPLE, needs=P.MODERATE_MEMBERS)
@wire_name("ReportsUpdate")
class ReportsUpdate(Event):
    """The reports of a guild changed. Each moderator reads the list again, as far as they may."""

    subject: ReportSubject | None = None

    def visible_to(self, snapshot: Snapshot, member: Member) -> bool:
        return self.subject is None or self.subject.visible_to(snapshot, member, NO_TIMEOUT_MS)

    def data(self, at: Context) -> Any:
        return of_guild(at)


@event("APPEALS_UPDATE", intent=PEOPLE, needs=P.BAN_MEMBERS)
@wire_name("AppealsUpdate")
class AppealsUpdate(ReportsUpdate):
    """An appeal against a ban was made or decided."""


@event("CLAIM_REQUESTS_UPDATE", intent=PEOPLE, needs=P.ADMINISTRATOR)
@wire_name("ClaimRequestsUpdate")
class ClaimRequestsUpdate(ReportsUpdate):
    """The requests for imported authors may have changed."""


@event("USER_CASES_UPDATE", intent=PEOPLE, to="user")
@wire_name("CasesUpdate")
class CasesUpdate(ToUser):
    """One of the user's reports or appeals was decided, or the user has read the outcomes."""

    def data(self, at: Context) -> Any:
        return {}
