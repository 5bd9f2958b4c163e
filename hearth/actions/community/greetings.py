"""Greetings: a manager's text for each new member, posted in a channel or sent as a DM.

A join marks the greeting as due, and the commit that admits the member starts `greet_members`.
docs/develop/design/moderation.md explains the choice of author.
"""

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.guilds.guilds import TEXT_CHANNEL_TYPES
from hearth.actions.messages.dm_access import OpenDmRequest
from hearth.actions.messages.dms import get_or_create_dm, open_private_channel
from hearth.actions.messages.render import load_message_users
from hearth.actions.messages.system_messages import (
    find_by_step_nonce,
    step_nonce,
    system_message_step,
)
from hearth.core.community.greetings import (
    GREET_MEMBERS,
    MAX_NAMED_MEMBERS,
    AdmittedMembers,
    GreetingPause,
    GreetingPut,
    GuildGreetingObject,
    render_greeting,
)
from hearth.core.errors import invalid_form, missing_permissions
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildUpdate
from hearth.core.guilds.models import Guild
from hearth.core.messages.dms.models import dm_pair_key
from hearth.core.messages.events import MessageCreate
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.mentions import mention_targets
from hearth.core.messages.models import Message, MessageType, WebhookOrigin
from hearth.core.messages.record import encode_record
from hearth.core.moderation.member_records import GreetingState
from hearth.core.operations import Principal, operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P, resolve_permissions
from hearth.core.rate_limits import Rate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import follow_up
from hearth.runtime.languages import texts_for
from hearth.runtime.moderation.dm_gate import can_send_dm
from hearth.runtime.outbox import Step
from hearth.runtime.scopes import (
    AuditDraft,
    ChannelScope,
    GuildScope,
    MessageScope,
    SystemGuildScope,
)
from hearth.runtime.user_settings import load_user_settings

PATH = "/guilds/{guild_id}/greeting"

CHANNEL_RATES = Rate(5, per=60), Rate(60, per=3600)
"""Limits on a guild's greetings in a channel. Young guilds detect only large raids."""

JOIN_MESSAGE_RATES = (Rate(20, per=60),)
"""Members over those limits get the standard join message, which is short and notifies nobody."""

DM_RATES = (Rate(200, per=3600),)
"""DMs flood no reader, but each one stores a conversation for its sender."""

_FIELDS = "greeting_text", "greeting_channel_id", "greeting_sender_id"


class GreetingDm(Struct):
    """A finished greeting for one member, and the outbox entry that sends it."""

    user_id: int
    content: str
    step_id: int


# Settings


@operation("GET", PATH, needs=P.MANAGE_GUILD, extension=True)
async def get_guild_greeting(scope: GuildScope) -> GuildGreetingObject | None:
    """Return the greeting for new members, or 204 if there is none."""
    return None if scope.guild.greeting_text is None else await _render_settings(scope, scope.guild)


@operation("PUT", PATH, needs=P.MANAGE_GUILD, lock="call", extension=True)
async def put_guild_greeting(scope: GuildScope, body: GreetingPut) -> GuildGreetingObject:
    """Set the greeting for new members. Without a channel, it is a DM from the caller.

    The text can contain `{member}`, `{community}` and `{count}`, or what popular bots call them.
    """
    sender_id = None
    if body.channel_id is None:
        sender_id = scope.require_human().user_id
    else:
        _require_writable(scope, body.channel_id)
    guild = replace(
        scope.guild,
        greeting_text=body.text.strip(),
        greeting_channel_id=body.channel_id,
        greeting_sender_id=sender_id,
        greeting_inherited=False,
    )
    rendered = await _render_settings(scope, guild)
    await _save(scope, guild)
    return rendered


@operation("DELETE", PATH, needs=P.MANAGE_GUILD, lock="call", extension=True)
async def delete_guild_greeting(scope: GuildScope) -> None:
    """Stop greeting new members."""
    await _save(scope, replace(scope.guild, **dict.fromkeys(_FIELDS), greeting_inherited=False))


def _require_writable(scope: GuildScope, channel_id: int) -> None:
    channel = scope.snapshot.channels.get(channel_id)
    if channel is None or not scope.can_view(channel_id):
        raise invalid_form((("channel_id",), "CHANNEL_INVALID", "Channel does not exist."))
    if channel.type not in TEXT_CHANNEL_TYPES:
        text = "The channel has the wrong type."
        raise invalid_form((("channel_id",), "CHANNEL_INVALID_TYPE", text))
    if not scope.permissions_in(channel) & P.SEND_MESSAGES:
        raise missing_permissions(P.SEND_MESSAGES)


async def _save(scope: GuildScope, guild: Guild) -> None:
    if guild != scope.guild:
        changes = [
            FieldChange(name, _as_text(getattr(scope.guild, name)), _as_text(getattr(guild, name)))
            for name in _FIELDS
        ]
        audit = AuditDraft(AuditAction.GUILD_UPDATE, guild.id, changes)
        await scope.commit(save=[guild], audit=[audit], events=[GuildUpdate()])


def _as_text(value: int | str | None) -> str | None:
    return None if value is None else str(value)


async def _render_settings(scope: GuildScope, guild: Guild) -> GuildGreetingObject:
    return GuildGreetingObject(
        text=guild.greeting_text or "",
        channel_id=_as_text(guild.greeting_channel_id),
        sender_id=_as_text(guild.greeting_sender_id),
        paused=await _find_pause(scope, guild),
    )


async def _find_pause(scope: GuildScope, guild: Guild) -> GreetingPause | None:
    """Return why a greeting can't be sent now.

    A DM needs a sender who could still set it up, or who has handed the guild over with it.
    """
    runtime, sender_id = scope.runtime, guild.greeting_sender_id
    if sender_id is None:
        return None if guild.greeting_channel_id else "no_destination"
    sender = scope.snapshot.members.get(sender_id)
    if sender is None or await runtime.sanctions.is_suspended(sender_id):
        return "sender_gone"
    permissions = resolve_permissions(scope.snapshot, sender, None, runtime.wall_ms())
    if not (guild.greeting_inherited or permissions & P.MANAGE_GUILD):
        return "sender_gone"
    if guild.id in ((await load_user_settings(runtime, sender_id)).restricted_guilds or ()):
        return "sender_restricts_dms"  # Nobody may send a DM that can't be answered.
    return None


# Sending


@operation(name=GREET_MEMBERS, lock="call")
async def greet_members(scope: SystemGuildScope, body: AdmittedMembers) -> None:
    """Settle the due greetings of admitted members. Nothing waits for a limit to end."""
    runtime, members = scope.runtime, scope.snapshot.members
    sources = await runtime.metadata.list_due_greetings(scope.guild.id, body.user_ids)
    # A raid alarm may have queued a member since. Their admission then repeats this step.
    due = [item for item in sources if item.user_id in members and not members[item.user_id].holds]
    if not due:
        return
    now = runtime.wall_ms()
    user_ids = [item.user_id for item in due if not members[item.user_id].is_timed_out(now)]
    steps = _plan_messages(scope, replace(body, user_ids=user_ids))
    settled = [replace(item, greeting=GreetingState.DONE) for item in due]
    async with follow_up(scope, *steps, background=True) as entries:
        await runtime.write([*settled, *entries])


def _plan_messages(scope: GuildScope, admitted: AdmittedMembers) -> list[Step]:
    """Return a DM for each member, or one message in the channel for all of them."""
    guild = scope.guild
    if guild.greeting_sender_id is not None:
        return [
            Step("send_greeting_dm", {"guild_id": guild.id}, replace(admitted, user_ids=[user_id]))
            for user_id in admitted.user_ids
            if _use_quota(scope, "greeting DMs", DM_RATES)
        ]
    channel_id = guild.greeting_channel_id
    if not (channel_id and admitted.user_ids):
        return []
    if _use_quota(scope, "greetings", CHANNEL_RATES):
        return [Step("post_greeting", {"channel_id": channel_id}, admitted)]
    return [
        system_message_step(scope, channel_id, MessageType.USER_JOIN, author_id=user_id)
        for user_id in admitted.user_ids
        if _use_quota(scope, "join messages", JOIN_MESSAGE_RATES)
    ]


def _use_quota(scope: GuildScope, name: str, rates: tuple[Rate, ...]) -> bool:
    """Count a message, and return whether it is within all limits."""
    quota, now = scope.runtime.counters.calls, scope.runtime.clock.now()
    return not any(
        quota.use((name, scope.guild.id, int(rate.per)), 1, rate.limit, now, rate.per)
        for rate in rates
    )


@operation()
async def post_greeting(scope: ChannelScope, body: AdmittedMembers) -> None:
    """Post the greeting in the community's name, unless an interrupted attempt did so."""
    guild, nonce = scope.guild, step_nonce(scope.params["outbox_id"])
    if await find_by_step_nonce(scope, nonce):
        return
    # After a crash, this can run much later.
    user_ids = [user_id for user_id in body.user_ids if user_id in scope.snapshot.members]
    if not (guild.greeting_text and guild.greeting_channel_id == scope.channel.id and user_ids):
        return
    content = render_greeting(guild.greeting_text, user_ids, guild.name, body.member_count)
    via = WebhookOrigin(guild.id, name=guild.name, is_greeting=True)
    await _append(scope, _draft(scope, guild.id, content, user_ids, via), nonce)


# On a crash: an outbox entry repeats the step.
@operation()
async def send_greeting_dm(scope: SystemGuildScope, body: AdmittedMembers) -> None:
    """Send the greeting to a member who takes DMs from this guild and from its sender."""
    runtime, guild, [user_id] = scope.runtime, scope.guild, body.user_ids
    text, sender_id = guild.greeting_text, guild.greeting_sender_id
    if not (text and sender_id) or sender_id == user_id or user_id not in scope.snapshot.members:
        return
    settings = await load_user_settings(runtime, user_id)
    # The default reaches `restricted_guilds` only some time after the join.
    if settings.default_guilds_restricted or guild.id in (settings.restricted_guilds or ()):
        return
    sender, recipient = scope.aggregate.user(sender_id), scope.aggregate.user(user_id)
    dm_id = await runtime.metadata.dm_by_pair(dm_pair_key(sender_id, user_id))
    if await _find_pause(scope, guild) or not await can_send_dm(runtime, sender, recipient, dm_id):
        return
    # The label comes first, so that no markup in the text can hide it.
    label = (await texts_for(runtime, user_id, guild.preferred_locale)).greeting_label
    content = render_greeting(f"-# {label}\n{text}", [user_id], guild.name, body.member_count)
    params = {"channel_id": dm_id or await get_or_create_dm(runtime, sender_id, user_id)}
    greeting = GreetingDm(user_id, content, int(scope.params["outbox_id"]))
    author = Principal(kind="user", user_id=sender_id)
    await dispatch(runtime, post_greeting_dm, author, params, greeting)


@operation(needs=P.SEND_MESSAGES, lock="call")
async def post_greeting_dm(scope: MessageScope, body: GreetingDm) -> None:
    """Post a greeting as the caller, once. The DM enters their list only if the member replies."""
    nonce = step_nonce(body.step_id)
    if await find_by_step_nonce(scope, nonce):
        return
    message = _draft(scope, scope.caller.user_id, body.content, [body.user_id])
    request = OpenDmRequest([body.user_id])
    if scope.aggregate.last_id(scope.channel.id):  # The sender may not have read what came before.
        message = replace(message, keeps_unread=True)
    else:
        request.greeting_only = True
    await open_private_channel(scope, request)
    await _append(scope, message, nonce)


def _draft(
    scope: ChannelScope,
    author_id: int,
    content: str,
    user_ids: list[int],
    via: WebhookOrigin | None = None,
) -> Message:
    """Return a message that notifies only the greeted members, whatever else it mentions."""
    targets = mention_targets(content)
    return Message(
        id=0,
        channel_id=scope.channel.id,
        author_id=author_id,
        type=MessageType.DEFAULT,
        content=content,
        mentions=tuple(id for id in user_ids[:MAX_NAMED_MEMBERS] if str(id) in targets),
        via=via,
    )


async def _append(scope: ChannelScope, draft: Message, nonce: bytes) -> None:
    runtime = scope.runtime
    await load_message_users(runtime, [draft])
    message = replace(draft, id=runtime.make_id())
    record = encode_record(message)
    entry = LogEntry(EntryKind.CREATE, message.channel_id, message.id, record, nonce=nonce)
    await runtime.append(scope.aggregate, entry, MessageCreate(message))
    runtime.messages.preview_links(scope.aggregate, message)
