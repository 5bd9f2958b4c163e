"""Sets up how members contact the moderators, and opens their requests."""

from msgspec.structs import replace

from hearth.actions.messages.create import store_message, strip_content
from hearth.actions.messages.expressions.emoji_access import with_usable_emojis
from hearth.actions.messages.thread_activity import users_added_by
from hearth.actions.threads.forum_posts import post_scope
from hearth.actions.threads.start import (
    discard_if_interrupted,
    new_thread,
    render_new_thread,
    start_thread,
)
from hearth.actions.threads.threads import replay_thread
from hearth.core.errors import EMPTY_MESSAGE, ApiError, invalid_form
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import ChannelType
from hearth.core.guilds.events import GuildUpdate
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.idempotency import Creation
from hearth.core.messages.models import Message, MessageType
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.threads.contact import (
    ContactRequest,
    ContactSettingsObject,
    ContactSettingsPut,
    find_contact_problem,
)
from hearth.core.threads.models import ThreadCount, ThreadFromMessage, ThreadObject
from hearth.runtime.scopes import AuditDraft, GuildScope, MessageScope

PATH = "/guilds/{guild_id}/contact"

REQUEST_RATE = Rate(3, per=3600)

MAX_OPEN_PER_MEMBER = 2

MAX_OPEN_PER_GUILD = 200
"""Members with open requests. Counting threads would let one member fill it by reopening theirs."""

MAX_OPEN_FOR_HELD = 50
"""Members who haven't been let in get no further than this, so a raid leaves room for others."""


@operation("GET", PATH, needs=P.MANAGE_GUILD, extension=True)
async def get_contact_settings(scope: GuildScope) -> ContactSettingsObject | None:
    """Return how members contact the moderators, or 204 if they can't."""
    return None if scope.guild.contact_role_id is None else _render(scope.snapshot)


@operation("PUT", PATH, needs=P.MANAGE_GUILD, lock="call", extension=True)
async def put_contact_settings(
    scope: GuildScope, body: ContactSettingsPut
) -> ContactSettingsObject:
    """Let members open private threads with a role, which needs MANAGE_THREADS in the channel."""
    channel = scope.snapshot.channels.get(body.channel_id)
    if channel is None or channel.type != ChannelType.GUILD_TEXT or not scope.can_view(channel.id):
        raise invalid_form((("channel_id",), "CHANNEL_INVALID", "Choose a text channel."))
    if body.role_id == scope.guild.id or body.role_id not in scope.snapshot.roles:
        raise invalid_form((("role_id",), "ROLE_INVALID", "Choose a role other than @everyone."))
    await _save(scope, contact_channel_id=body.channel_id, contact_role_id=body.role_id)
    return _render(scope.aggregate.snapshot or scope.snapshot)


@operation("DELETE", PATH, needs=P.MANAGE_GUILD, lock="call", extension=True)
async def delete_contact_settings(scope: GuildScope) -> None:
    """Stop accepting requests. The open ones stay."""
    await _save(scope, contact_channel_id=None, contact_role_id=None)


async def _save(scope: GuildScope, **values: int | None) -> None:
    before, after = scope.guild, replace(scope.guild, **values)
    if after != before:
        changes = [
            FieldChange(name, _as_text(getattr(before, name)), _as_text(value))
            for name, value in values.items()
        ]
        audit = AuditDraft(AuditAction.GUILD_UPDATE, after.id, changes)
        await scope.commit(save=[after], audit=[audit], events=[GuildUpdate()])


def _as_text(id: int | None) -> str | None:
    return None if id is None else str(id)


def _render(snapshot: Snapshot) -> ContactSettingsObject:
    guild = snapshot.required_guild
    return ContactSettingsObject(
        channel_id=str(guild.contact_channel_id or 0),
        role_id=str(guild.contact_role_id),
        problem=find_contact_problem(snapshot),
    )


@operation(
    "POST",
    "/channels/{channel_id}/contact",
    needs=P.READ_MESSAGE_HISTORY,
    lock="call",
    status=201,
    retry=Creation(ThreadCount, replay_thread, "thread_id"),
    extension=True,
)
async def contact_moderators(scope: MessageScope, body: ContactRequest) -> ThreadObject:
    """Open a private thread with the moderators, in the guild's `contact_channel_id`.

    Timed-out and held members may do this too. AutoMod skips the text, which may quote an insult.
    """
    runtime, member = scope.runtime, scope.require_human()
    runtime.settings.limits.check_message(scope.caller, body.content)
    content = await with_usable_emojis(scope, strip_content(body.content))
    if not content:
        raise ApiError(EMPTY_MESSAGE)
    role_id = _require_moderators(scope)
    _require_room(scope.snapshot, member)
    runtime.require_log_space()
    scope.rate_limit("contact", REQUEST_RATE)
    thread = new_thread(
        scope,
        runtime.make_id(),
        ChannelType.PRIVATE_THREAD,
        ThreadFromMessage(name=body.name, auto_archive_duration=10080),
        invitable=False,
        contact=True,
    )
    # With the thread's ID, as in a forum, the message also notifies those who haven't joined.
    message = Message(
        id=thread.id,
        channel_id=thread.id,
        author_id=member.user_id,
        type=MessageType.DEFAULT,
        content=content,
        mention_roles=(role_id,),
    )
    user_ids = await users_added_by(scope, thread, message)
    with discard_if_interrupted(scope, thread) as entries:
        await start_thread(
            scope, thread, starter_id=thread.id, user_ids=user_ids, store_only=entries
        )
        await store_message(post_scope(scope, thread), message)
    return render_new_thread(scope, thread)


def _require_moderators(scope: MessageScope) -> int:
    """Return the role that will read a request. Raise if nobody would, or everybody could."""
    guild = scope.guild
    is_usable = find_contact_problem(scope.snapshot) in (None, "members_not_allowed")
    if guild.contact_channel_id != scope.channel.id or not guild.contact_role_id or not is_usable:
        text = "The moderators can't be contacted this way right now. Send one of them a DM."
        raise invalid_form((("content",), "CONTACT_UNAVAILABLE", text))
    return guild.contact_role_id


def _require_room(snapshot: Snapshot, member: Member) -> None:
    owner_ids = [thread.channel.owner_id for thread in snapshot.contact_threads()]
    if owner_ids.count(member.user_id) >= MAX_OPEN_PER_MEMBER:
        text = "You have too many open requests. Wait until the moderators close one."
        raise invalid_form((("content",), "CONTACT_MAX_OPEN", text))
    if len({*owner_ids}) >= (MAX_OPEN_FOR_HELD if member.holds else MAX_OPEN_PER_GUILD):
        text = "The moderators have too many open requests. Try again later."
        raise invalid_form((("content",), "CONTACT_BUSY", text))
