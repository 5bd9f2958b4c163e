"""The owner picks channels, watches the move and finishes it. Members can opt out."""

from msgspec.structs import replace

from hearth.actions.imports import ledger
from hearth.actions.imports.bridge.state import count_undeleted, save_state, update_state
from hearth.actions.imports.operations import apply_import_step, import_object
from hearth.actions.messages.bridge import has_consent
from hearth.actions.messages.bulk_delete import channels_active_since
from hearth.actions.messages.render import decode_messages
from hearth.core.errors import (
    IMPORT_STEP_IMPOSSIBLE,
    MISSING_PERMISSIONS,
    UNKNOWN_GUILD,
    ApiError,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import Channel
from hearth.core.idempotency import Action
from hearth.core.ids import MAX_ID, created_ms, first_id
from hearth.core.imports.bridge.audience import (
    BRIDGEABLE_TYPES,
    find_differing_roles,
    local_audience,
)
from hearth.core.imports.bridge.forms import (
    BridgeChannelForm,
    BridgeChannelObject,
    BridgeFinishForm,
    BridgeObject,
    BridgeToggle,
)
from hearth.core.imports.bridge.models import (
    BLOCKING_GAPS,
    COPIED,
    FINISHED,
    GAP_REASONS,
    LIVE,
    MOVED,
    OFF,
    PAUSED,
    STARTING,
    BridgeConsent,
    BridgedChannel,
)
from hearth.core.imports.forms import ImportActionForm
from hearth.core.imports.models import BUSY_STATES, ImportRun, ImportStatus
from hearth.core.operations import SYSTEM, operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P, permission_names
from hearth.core.users.events import ArchiveConsentUpdate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.scopes import AuditDraft, ChannelScope, GuildScope, HumanScope

ACTIVITY_WINDOW_MS, ACTIVITY_TTL_S = 30 * 86_400_000, 300.0

ACTIVITY_PAGE_SIZE, MAX_ACTIVITY_PAGES = 200, 25
"""Limits how far back each channel is searched for active members."""

_CONSENT_PATH = "/users/@me/bridge-consents/{guild_id}"


@operation("GET", "/guilds/{guild_id}/bridge", needs=P.ADMINISTRATOR, extension=True)
async def get_bridge(scope: GuildScope) -> BridgeObject:
    """Return the state of the bridge to Discord, and how many active members have arrived."""
    runtime, (state, run, rows) = scope.runtime, await _load_bridge(scope)
    client = run and runtime.imports.bridges[scope.guild.id].client
    active, arrived = await _count_members(scope) if run else (0, 0)
    channels = await _list_channels(scope) if run else []
    report = run and await import_object(runtime, run)
    return BridgeObject(
        state=state,
        problem=report and report.problem,
        gaps=[loss for loss in (report.losses if report else ()) if loss.reason in GAP_REASONS],
        connected=client is not None and client.is_connected,
        invite_url=client.invite_url if client else None,
        active_members=active,
        arrived_members=arrived,
        channels=[await _channel_object(scope, each, rows.get(each.id)) for each in channels],
    )


@operation(
    "PUT", "/channels/{channel_id}/bridge", needs=P.ADMINISTRATOR, lock="call", extension=True
)
async def set_channel_bridge(scope: ChannelScope, body: BridgeChannelForm) -> None:
    """Start, resume or stop bridging an imported channel. Only the guild's owner can do this."""
    _require_owner(scope)
    runtime, channel_id = scope.runtime, scope.channel.id
    state, run, rows = await _load_bridge(scope)
    is_imported = any(each.id == channel_id for each in await _list_channels(scope))
    if not (run and is_imported) or state in ("finishing", "finished"):
        raise ApiError(IMPORT_STEP_IMPOSSIBLE)
    row = rows.get(channel_id) or BridgedChannel(
        id=channel_id, guild_id=scope.guild.id, import_id=run.id, state=OFF
    )
    if row.state in ((STARTING, LIVE) if body.enabled else (OFF, FINISHED)):
        return
    if row.has_stale_queue:  # A withheld edit would retract its copy.
        from hearth.actions.imports.bridge.outbound import drop_edits

        edits = await runtime.metadata.list_bridge_changes(channel_id, "edits", MAX_ID)
        await drop_edits(runtime, scope.guild.id, edits)
    if row.has_stale_queue or not body.enabled:
        row = replace(row, withheld_id=runtime.make_id())
    if body.enabled:
        skipped_id = MAX_ID if _has_backlog(row) and body.drop_backlog else row.skipped_id
        row = replace(row, state=STARTING, reason="", skipped_id=skipped_id)
    else:  # A drop takes effect only when the channel goes live.
        skipped_id = min(row.skipped_id, row.resumed_id)
        reason = row.reason if row.is_outdated else ""
        row = replace(row, state=OFF, reason=reason, skipped_id=skipped_id)
    changes = [FieldChange("bridged", not body.enabled, body.enabled)]
    entry = scope.audit_entry(AuditDraft(AuditAction.CHANNEL_UPDATE, channel_id, changes))
    await save_state(runtime, scope.aggregate, row, entry)
    runtime.imports.bridges[scope.guild.id].wakeup.set()


@operation(
    "POST",
    "/guilds/{guild_id}/bridge/finish",
    needs=P.ADMINISTRATOR,
    extension=True,
    retry=Action(),
)
async def finish_bridge(scope: GuildScope, body: BridgeFinishForm) -> None:
    """Fetch what is missing, post a last notice, remove the webhooks and delete the bot's token.

    Only the guild's owner can do this. The work continues in the background.
    """
    _require_owner(scope)
    state, run, rows = await _load_bridge(scope)
    if run is None or not rows:
        raise ApiError(IMPORT_STEP_IMPOSSIBLE)
    if state in ("finishing", "finished"):
        return
    for row in rows.values():
        await update_state(scope.runtime, row, last_notice=body.notice.strip())
    params = {"guild_id": scope.guild.id}
    if state == "finish_failed" and body.force and run.follow:
        # Only a halted import that doesn't follow ends without asking Discord.
        pause = ImportActionForm(id=run.id, step="pause")
        await dispatch(scope.runtime, apply_import_step, SYSTEM, params, pause)
        paused = await scope.runtime.metadata.get_import_run(run.id) or run
        await scope.runtime.write([replace(paused, follow=False)])
    retries = state == "finish_failed" and not (body.force or run.follow)
    form = ImportActionForm(id=run.id, step="resume" if retries else "finish")
    await dispatch(scope.runtime, apply_import_step, SYSTEM, params, form)


@operation("GET", _CONSENT_PATH, extension=True)
async def get_bridge_consent(scope: HumanScope, guild_id: int) -> BridgeToggle:
    """Return whether the caller's messages in a guild's bridged channels go to Discord."""
    metadata, user_id = scope.runtime.metadata, scope.caller.user_id
    if guild_id not in await metadata.user_guild_ids(user_id):
        raise ApiError(UNKNOWN_GUILD)
    return BridgeToggle(await has_consent(scope.runtime, guild_id, [user_id], MAX_ID))


@operation("PUT", _CONSENT_PATH, lock="call", extension=True)
async def set_bridge_consent(scope: HumanScope, guild_id: int, body: BridgeToggle) -> None:
    """Choose whether the caller's future messages go to Discord. Existing copies stay."""
    runtime, user_id = scope.runtime, scope.caller.user_id
    if body != await get_bridge_consent(scope, guild_id):
        row = BridgeConsent(
            guild_id=guild_id,
            user_id=user_id,
            enabled=body.enabled,
            changed_at_ms=runtime.wall_ms(),
        )
        await runtime.commit(
            scope.aggregate, events=[ArchiveConsentUpdate(user_id)], store_only=[row]
        )
        runtime.imports.bridges[guild_id].wakeup.set()


def _has_backlog(row: BridgedChannel) -> bool:
    return bool(row.first_id or row.is_held) and row.state != LIVE and row.skipped_id != MAX_ID


def _require_owner(scope: GuildScope) -> None:
    if scope.caller.user_id != scope.guild.owner_id:
        raise ApiError(MISSING_PERMISSIONS)


async def _load_bridge(
    scope: GuildScope,
) -> tuple[str, ImportRun | None, dict[int, BridgedChannel]]:
    """Return the state, import and channels of the guild's newest bridge."""
    metadata, guild_id = scope.runtime.metadata, scope.guild.id
    for run in reversed(await metadata.list_import_runs()):
        if run.guild_id != guild_id or run.fetched_at_ms is None:
            continue
        rows = {row.id: row for row in await metadata.list_bridged_channels(guild_id, run.id)}
        is_busy = run.state in BUSY_STATES
        if run.token and run.follow:
            if is_busy and any(loss.reason in BLOCKING_GAPS for loss in run.losses):
                return "finish_failed", run, rows
            return ("running" if rows else "ready") if is_busy else "stopped", run, rows
        if rows:
            state = "finishing" if is_busy else "finish_failed"
            return "finished" if run.state == ImportStatus.DONE else state, run, rows
    return "unavailable", None, {}


async def _list_channels(scope: GuildScope) -> list[Channel]:
    imported = (await ledger.load_imported_ids(scope.runtime, scope.guild.id))[ledger.PART]
    channels = sorted(scope.snapshot.channels.values(), key=lambda each: (each.position, each.id))
    return [each for each in channels if each.id in imported and each.type in BRIDGEABLE_TYPES]


async def _channel_object(
    scope: GuildScope, channel: Channel, row: BridgedChannel | None
) -> BridgeChannelObject:
    runtime, id = scope.runtime, channel.id
    status = runtime.imports.bridges[scope.guild.id]
    state = row.state if row and (row.first_id or row.state != OFF) else "one_way"
    queued, oldest_id = await runtime.metadata.measure_bridge_queue(id) if row else (0, None)
    reasons = status.reasons[id].values() if state in (STARTING, LIVE) else [row and row.reason]
    reason = next(filter(None, reasons), None)
    if row and row.is_held and state == "one_way":
        reason = "held"
    undeleted = await count_undeleted(runtime, row) if row else 0
    if state not in (PAUSED, STARTING):  # Until then, new titles only wait.
        undeleted += status.unsent_titles.get(id, 0)
    waited_ms = oldest_id and max(runtime.wall_ms() - created_ms(oldest_id), 0)
    return BridgeChannelObject(
        id=str(id),
        name=channel.name,
        type=channel.type,
        state=state,
        reason=MOVED if reason == COPIED else reason,  # The owner does the same about both.
        missing_permissions=permission_names(status.missing.get(id, 0)),
        queued=queued,
        undeleted=undeleted,
        lag_ms=waited_ms or status.lag_ms.get(id),
        has_backlog=row is not None and _has_backlog(row),
        one_sided=await _name_one_sided(scope, channel, row) if row else [],
    )


async def _name_one_sided(scope: GuildScope, channel: Channel, row: BridgedChannel) -> list[str]:
    """Name who can read only one side. Unless the channel is live, those are the roles to fix."""
    runtime = scope.runtime
    access = runtime.imports.bridges[scope.guild.id].access.get(row.id)
    remote_roles = access.guild.roles if access else []
    roles = {role.id: role.name for role in (*remote_roles, *scope.snapshot.roles.values())}
    roles[scope.guild.id] = "everyone"
    if access and row.state in (PAUSED, STARTING):
        here = local_audience(scope.snapshot, channel)
        ids = find_differing_roles(row.agreement, here, access.guild, access.channel)
        return [f"@{roles[id]}" for id in ids]
    if row.state != LIVE:
        return []
    user_ids = [id for id in row.one_sided_ids if id not in roles]
    await runtime.load_users(user_ids)
    users = map(runtime.user, user_ids)
    names = [user.global_name or user.imported_name or user.username for user in users]
    accepted = [id for id, _, _ in row.agreement.accepted] if row.agreement else []
    return names + [f"@{roles[id]}" for id in (*row.one_sided_ids, *accepted) if id in roles]


async def _count_members(scope: GuildScope) -> tuple[int, int]:
    """Count the people from Discord who wrote recently, and those of them who have joined."""
    runtime, guild_id, now = scope.runtime, scope.guild.id, scope.runtime.clock.now()
    status, oldest_id = (
        runtime.imports.bridges[guild_id],
        first_id(runtime.wall_ms() - ACTIVITY_WINDOW_MS),
    )
    if now > status.counted_at + ACTIVITY_TTL_S:
        status.counted_at, writer_ids = now, set[int]()
        for channel_id in await channels_active_since(scope, oldest_id):
            before = None
            for _ in range(MAX_ACTIVITY_PAGES):
                await runtime.load.yield_if_due(low_priority=False)
                records = await runtime.log.page(channel_id, ACTIVITY_PAGE_SIZE, before=before)
                page = [each for each in decode_messages(records) if each.id >= oldest_id]
                writer_ids.update(each.author_id for each in page)
                if len(page) < ACTIVITY_PAGE_SIZE:
                    break
                before = page[-1].id
        status.writer_ids = writer_ids
    return await runtime.metadata.count_arrivals(guild_id, status.writer_ids)
