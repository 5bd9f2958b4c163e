"""Test data of scheduled events and templates, in which no field has its default."""

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.community.scheduled_events.models import (
    ACTIVE,
    STAGE,
    WEEKLY,
    Attendance,
    EventException,
    Recurrence,
    ScheduledEvent,
)
from hearth.core.community.templates import Template, TemplateChannel, TemplateGuild, TemplateRole
from hearth.core.guilds.channels import OverwriteObject
from hearth.core.guilds.roles import RoleColorsObject
from hearth.store.metadata import SqlMetadataStore

GUILD, CHANNEL, ANN, BOB = 1000, 1002, 100, 101
_MS = 1 << 41

event = ScheduledEvent(
    id=871,
    guild_id=GUILD,
    creator_id=ANN,
    name="Saatgut 🌱",
    entity_type=STAGE,
    start_ms=_MS,
    end_ms=_MS + 1,
    description="Bring some",
    image="c1",
    channel_id=CHANNEL,
    location="Shed",
    status=ACTIVE,
    stage_id=872,
    rule=Recurrence(
        start_ms=_MS,
        frequency=WEEKLY,
        interval=2,
        weekdays=(0, 6),
        n_weekdays=((2, 0),),
        months=(2,),
        month_days=(-1,),
        end_ms=_MS * 2,
        time_zone="Europe/Berlin",
    ),
    exceptions=(EventException(original_ms=_MS, start_ms=1, end_ms=2, is_canceled=True),),
    reminded=1,
    empty_since_ms=_MS + 2,
    due_ms=_MS + 3,
    past_dates=(EventException(original_ms=_MS - 9, start_ms=3, end_ms=4, is_canceled=True),),
)
answer = Attendance(event_id=871, occurrence_id=1 << 62, user_id=BOB, guild_id=GUILD, attends=False)
_role = TemplateRole(
    id=0,
    name="@everyone",
    permissions="1024",
    color=0,
    colors=RoleColorsObject(0),
    hoist=False,
    mentionable=False,
    unicode_emoji=None,
)
_channel = TemplateChannel(
    id=1,
    type=0,
    exact_type=5,
    name="news",
    position=0,
    topic=None,
    bitrate=64_000,
    user_limit=0,
    nsfw=False,
    rate_limit_per_user=0,
    parent_id=None,
    permission_overwrites=[OverwriteObject(id="0", type=0, allow="0", deny="2048")],
    default_auto_archive_duration=None,
    default_thread_rate_limit_per_user=None,
)
template = Template(
    code="tE5",
    guild_id=GUILD,
    creator_id=ANN,
    name="Garden",
    description="For gardeners",
    created_at_ms=_MS,
    updated_at_ms=_MS + 1,
    usage_count=3,
    channel_ids=(1, 2),
    content=TemplateGuild(
        name="Gärten",
        description=None,
        verification_level=0,
        default_message_notifications=1,
        explicit_content_filter=0,
        preferred_locale="de",
        afk_channel_id=None,
        afk_timeout=300,
        system_channel_id="1",
        system_channel_flags=0,
        roles=[_role],
        channels=[_channel],
    ),
)

EVENTS: list[Struct] = [answer, event, template]
CHANGED_EVENTS: list[Struct] = [
    replace(answer, attends=True),
    replace(event, rule=None),
    replace(template, usage_count=4),
]


async def stored_events(directory: SqlMetadataStore) -> list[Struct | None]:
    """Return the records of `EVENTS` that still exist."""
    return [
        await directory.scheduled_event(event.id),
        *await directory.member_attendances(GUILD, BOB),
        await directory.template(template.code),
    ]
