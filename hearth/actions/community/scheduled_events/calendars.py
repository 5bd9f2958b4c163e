"""Calendar files of scheduled events, and each user's subscription at a secret address.

An address is a sealed ticket for a row of `links`. It ends with that row, and the database alone
doesn't reveal it.
"""

import hashlib
import secrets
from datetime import UTC
from functools import partial
from typing import ClassVar

from msgspec import msgpack
from msgspec.structs import replace

from hearth.actions.community.scheduled_events.manage import EVENT_PATH
from hearth.actions.users.auth.grants import load_grants
from hearth.actions.users.auth.history import build_security_event, is_recorded_today
from hearth.actions.users.auth.recovery_keys import KEY_TTL_MS
from hearth.actions.voice.scheduled_events import load_event
from hearth.core.commits import Entity
from hearth.core.community.scheduled_events.calendars import (
    CalendarAddressObject,
    CalendarEntry,
    select_entries,
    to_plain_lines,
)
from hearth.core.community.scheduled_events.lifecycle import PAST_DAYS
from hearth.core.community.scheduled_events.models import ScheduledEvent
from hearth.core.encryption import NONCE_BYTES, keyed_hash, seal_ticket, unseal_ticket
from hearth.core.errors import (
    EVENT_FINISHED,
    MISSING_ACCESS,
    ROUTE_NOT_FOUND,
    UNKNOWN_GUILD,
    ApiError,
)
from hearth.core.i18n.negotiation import get_translations
from hearth.core.notifications.formatting import spell_token
from hearth.core.notifications.models import find_time_zone
from hearth.core.operations import CalendarFile, Principal, operation
from hearth.core.rate_limits import Rate
from hearth.core.users.auth.access import Access
from hearth.core.users.auth.models import ACTIVE, CALENDAR_KIND, OneTimeLink
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.languages import load_locale
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope, HumanScope, Params, Scope
from hearth.util.fair_queue import compute_threads, on_behalf_of, share_loop

MAX_CALENDAR_DATES = 1000
"""A subscription has this many events, exceptions and past dates. Each costs the same to write."""

_ETAG_TTL_MS = 7 * 86_400_000
"""Unchanged events are sent again after this long, because a zone's rules may have changed."""

_ADDRESS_PATH = "/users/@me/calendar"
_CALENDAR_PATH = "/calendars/{calendar_token}/events.ics"


class CalendarScope(Scope):
    """For whoever has a calendar's address. The aggregate is that of its user."""

    token_in_path: ClassVar[bool] = True

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        return _unseal_address(runtime, params)[0]

    @classmethod
    def rate_limit_principal(
        cls, runtime: Runtime, aggregate: Aggregate, caller: Principal, params: Params
    ) -> Principal:
        # Each address has its own limit, so that an old one can't use up that of the new one.
        _, link_hash = _unseal_address(runtime, params)
        return Principal(kind="webhook", user_id=int.from_bytes(link_hash[:7]))


def _unseal_address(runtime: Runtime, params: Params) -> tuple[int, bytes]:
    """Return the user's ID and the key of the link row."""
    content = unseal_ticket(runtime.settings.key, CALENDAR_KIND, str(params["calendar_token"]))
    if content is None:
        raise ApiError(ROUTE_NOT_FOUND)
    return int.from_bytes(content[:8]), content[8:]


@operation("PUT", _ADDRESS_PATH, lock="call", rate=Rate(10, per=60), extension=True)
async def get_or_create_calendar_address(scope: HumanScope) -> CalendarAddressObject:
    """Return the secret address of the caller's calendar. The first call creates it."""
    runtime, user_id, key = scope.runtime, scope.caller.user_id, scope.runtime.settings.key
    links = await runtime.metadata.list_links_by_user(user_id)
    link = next((link for link in links if link.kind == CALENDAR_KIND), None)
    rows: list[Entity] = []
    if link is None:
        link = OneTimeLink(
            hash=secrets.token_bytes(16),
            kind=CALENDAR_KIND,
            user_id=user_id,
            expires_at_ms=runtime.wall_ms() + KEY_TTL_MS,
        )
        rows.append(link)
    # Logging out a device that has seen the address ends it.
    viewed = await build_security_event(scope, "calendar_address_viewed")
    if not await is_recorded_today(runtime, viewed.row):
        rows.append(viewed.row)
    if rows:
        await runtime.commit(scope.aggregate, store_only=rows)
    content = user_id.to_bytes(8) + link.hash
    nonce = keyed_hash(key, "calendar nonce", content)[:NONCE_BYTES]
    token = seal_ticket(key, CALENDAR_KIND, content, nonce)
    return CalendarAddressObject("/api/v10" + _CALENDAR_PATH.format(calendar_token=token))


@operation("DELETE", _ADDRESS_PATH, lock="call", rate=Rate(10, per=60), extension=True)
async def delete_calendar_address(scope: HumanScope) -> None:
    """End the address of the caller's calendar."""
    for grant in await load_grants(scope.runtime, scope.caller.user_id, [Access.CALENDAR]):
        await scope.runtime.commit(scope.aggregate, delete=grant.rows)


@operation("GET", _CALENDAR_PATH, rate=Rate(10, per=60), extension=True)
async def download_calendar(scope: CalendarScope) -> CalendarFile:
    """Return the events that an address's user can see and hasn't declined, as iCalendar."""
    runtime = scope.runtime
    user_id, link_hash = _unseal_address(runtime, scope.params)
    link = await runtime.metadata.one_time_link(link_hash)
    account = await runtime.metadata.account(user_id)
    if link is None or (account is not None and account.disabled != ACTIVE):
        raise ApiError(ROUTE_NOT_FOUND)
    user, entries = Principal(kind="user", user_id=user_id), list[CalendarEntry]()
    for guild_id in await runtime.metadata.guilds_with_events(user_id):
        try:
            entries += await dispatch(runtime, list_calendar_entries, user, {"guild_id": guild_id})
        except ApiError as exc:
            # Any other error fails the request. Apps would delete the events that are missing.
            if exc.error not in (MISSING_ACCESS, UNKNOWN_GUILD):
                raise
    entries = select_entries(entries, runtime.wall_ms(), MAX_CALENDAR_DATES)
    with on_behalf_of(user_id):
        return await _build_file(scope, entries, runtime.settings.identity.name)


@operation("GET", EVENT_PATH + "/event.ics", rate=Rate(20, per=60), extension=True)
async def download_scheduled_event(scope: GuildScope) -> CalendarFile:
    """Return an event as iCalendar, without the dates of a series that the caller has declined."""
    event = await load_event(scope)
    if not event.is_open:
        raise ApiError(EVENT_FINISHED)
    (entry,) = await _build_entries(scope, [replace(event, past_dates=())])
    entry.answers[0] = True  # The caller wants it in their calendar, whatever they have answered.
    return await _build_file(scope, [entry], name=None)


@operation()
async def list_calendar_entries(scope: GuildScope) -> list[CalendarEntry]:
    """Return a guild's part of the caller's subscription."""
    wall_ms = scope.runtime.wall_ms()
    since_ms = wall_ms - PAST_DAYS * 86_400_000
    finished = await scope.runtime.metadata.past_events(
        scope.guild.id, since_ms, limit=MAX_CALENDAR_DATES
    )
    # An event that has just ended can be in both.
    by_id = scope.snapshot.scheduled_events | {event.id: event for event in finished}
    events: list[ScheduledEvent] = []
    for event in by_id.values():
        # An event that a host has ended before its time mustn't look like an upcoming one.
        is_ended_early = not (event.is_open or event.rule) and event.start_ms > wall_ms
        if scope.can_view(event.channel_id) and not is_ended_early:
            dates = [d for d in event.past_dates if since_ms <= (d.start_ms or 0) <= wall_ms]
            events.append(replace(event, past_dates=tuple(dates)))
    entries = await _build_entries(scope, events)
    return [entry for entry in entries if entry.answers.get(0, True) or any(entry.answers.values())]


async def _build_entries(scope: GuildScope, events: list[ScheduledEvent]) -> list[CalendarEntry]:
    runtime, guild, user_id = scope.runtime, scope.guild, scope.caller.user_id
    answers: dict[int, dict[int, bool]] = {}
    for row in await runtime.metadata.member_attendances(guild.id, user_id):
        answers.setdefault(row.event_id, {})[row.occurrence_id] = row.attends
    locale = await load_locale(runtime, user_id)
    entries: list[CalendarEntry] = []
    for event in events:
        await share_loop()
        url = f"{runtime.settings.origin}/events/{guild.id}/{event.id}"
        plain = _with_plain_texts(scope, event, locale)
        entries.append(CalendarEntry(event=plain, url=url, answers=answers.get(event.id, {})))
    return entries


def _with_plain_texts(scope: GuildScope, event: ScheduledEvent, locale: str) -> ScheduledEvent:
    snapshot, strings = scope.snapshot, get_translations(locale).notifications
    zone = find_time_zone((event.rule and event.rule.time_zone) or "UTC") or UTC

    def name(kind: str, id: int) -> str:
        if kind == "user" and (member := snapshot.members.get(id)):
            user = scope.aggregate.user(id)
            return member.nick or user.global_name or user.username
        if kind == "role" and id in snapshot.roles:
            return snapshot.roles[id].name
        if kind == "channel" and scope.can_view(id):
            return snapshot.channels[id].name or strings.unknown
        return strings.unknown

    spell = partial(spell_token, name=name, strings=strings, time_zone=zone)
    location = to_plain_lines(event.location or "", spell)
    if event.channel_id is not None:
        location = f"{name('channel', event.channel_id)} ({scope.guild.name})"
    description = to_plain_lines(event.description or "", spell)
    # The scheduler's notes would change the ETag.
    event = replace(event, reminded=0, empty_since_ms=None, due_ms=0)
    return replace(event, description=description, location=location)


async def _build_file(scope: Scope, entries: list[CalendarEntry], name: str | None) -> CalendarFile:
    wall_ms = scope.runtime.wall_ms()
    digest = hashlib.sha256(msgpack.encode((entries, name, wall_ms // _ETAG_TTL_MS))).hexdigest()
    etag = f'"{digest[:32]}"'
    if etag in str(scope.params.get("etag", "")):
        return CalendarFile(etag=etag, text=None)

    def write() -> str:
        from hearth.core.community.scheduled_events.ical import write_calendar

        return write_calendar(entries, wall_ms, name)

    return CalendarFile(etag=etag, text=await compute_threads.run(write))
