"""Test data of automod, reports and appeals, in which no field has its default."""

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.moderation.automod.models import AutomodRule, RuleAction
from hearth.core.moderation.notices import ModerationNotice
from hearth.core.moderation.reports.models import Appeal, QuotedMessage, Report
from hearth.store.metadata import SqlMetadataStore

GUILD, CATEGORY, CHANNEL, ROLE, ANN, BOB = 1000, 1001, 1002, 1003, 100, 101

rule = AutomodRule(
    id=931,
    guild_id=GUILD,
    creator_id=ANN,
    editor_id=BOB,
    name="Wörter",
    trigger_type=1,
    enabled=True,
    keywords=("cat*",),
    patterns=(r"\bd.g\b",),
    allow_list=("catalog",),
    presets=(1, 3),
    mention_limit=5,
    mention_raids=True,
    actions=(RuleAction(type=2, custom_message="No", channel_id=CHANNEL, duration_s=60),),
    exempt_roles=(ROLE,),
    exempt_channels=(CHANNEL,),
)
report = Report(
    id=932,
    guild_id=GUILD,
    reporter_id=ANN,
    user_id=BOB,
    category="spam",
    comment="Again",
    names=("bob", "Bo"),
    bio="hi",
    channel_id=CHANNEL,
    channel_name="general",
    parent_id=CATEGORY,
    private_thread=True,
    message_id=498,
    context=(
        QuotedMessage(id=498, author_id=BOB, author_name="Bo", content="Buy 🌱", files=("a.png",)),
    ),
    state="actioned",
    answer="Thanks",
    moderator_id=ANN,
    decided_at_ms=1 << 41,
    seen=True,
)
appeal = Appeal(
    id=933,
    guild_id=GUILD,
    user_id=BOB,
    ban_id=930,
    text="Sorry",
    state="denied",
    answer="Not yet",
    moderator_id=ANN,
    decided_at_ms=1 << 41,
    seen=True,
)
notice = ModerationNotice(
    id=929,
    user_id=BOB,
    guild_id=GUILD,
    kind="timeout",
    actor="moderator",
    reason="Too loud",
    channel_id=CHANNEL,
    count=2,
    sent_at_ms=1 << 40,
    until_ms=1 << 41,
    seen=True,
)

REPORTS: list[Struct] = [notice, appeal, report, rule]
CHANGED_REPORTS: list[Struct] = [
    replace(notice, reason=None),
    replace(appeal, answer=""),
    replace(report, context=()),
    replace(rule, keywords=()),
]


async def stored_reports(directory: SqlMetadataStore) -> list[Struct | None]:
    """Return the records of `REPORTS` that still exist."""
    guild = await directory.guild(GUILD)
    rules = () if guild is None else guild.automod_rules.values()
    cases = await directory.get_appeal(appeal.id), await directory.get_report(report.id)
    return [*await directory.list_notices(BOB, 1), *cases, *rules]
