"""Lists the restrictions that a restore has kept, and lifts them or takes them off the list."""

from collections import Counter
from typing import Annotated

import msgspec
from msgspec import Meta, Struct

from hearth.actions.moderation.lift_restriction import lift_guild_restriction
from hearth.actions.operator.account_deletion import restore_user
from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.actions.operator.operator_log import log_operator_action
from hearth.actions.operator.operators import add_operator
from hearth.actions.operator.provisioning import UserSelector, find_guild_id
from hearth.actions.operator.server_settings import require_settings
from hearth.core.backups.restrictions import (
    KINDS,
    RESTRICTIONS_ALERT,
    RESTRICTIONS_REMEDY,
    KeptRestriction,
    NamedRestriction,
    summarize,
)
from hearth.core.errors import ApiError
from hearth.core.operations import SYSTEM, operation
from hearth.core.serialization import Snowflake
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import unfinished_entries
from hearth.runtime.scopes import OperatorScope, SystemScope

MAX_DECISIONS = 500
"""How many restrictions one call decides. The caller repeats it for the rest."""


class RestrictionFilter(Struct, kw_only=True):
    """Selects the restrictions that match all given fields."""

    id: Snowflake | None = None
    kind: Annotated[str, Meta(max_length=32)] | None = None
    guild: Annotated[str, Meta(max_length=100)] | None = None


class RestrictionQuery(RestrictionFilter, kw_only=True):
    """A page of restrictions."""

    after: Snowflake | None = None
    limit: Annotated[int, Meta(ge=1, le=1000)] = 50


class RestrictionDecision(RestrictionFilter, kw_only=True):
    """With `lift`, the backup's state returns. Otherwise, the restrictions only leave the list."""

    lift: bool


class RestrictionSummary(Struct):
    """A restriction of `subject`. `changes` names the fields that differ from the backup."""

    id: str
    kind: str
    subject: str
    changes: list[str]


class RestrictionList(Struct):
    """A page of restrictions, and the number of each kind on all pages."""

    restrictions: list[RestrictionSummary]
    counts: dict[str, int]


class DecisionResult(Struct):
    """`outdated` restrictions were changed by somebody else. `remaining` ones need another call."""

    decided: int
    outdated: int
    remaining: int


class StoredRestrictions(Struct):
    """The list of a restore whose data had no table for it."""

    restrictions: list[KeptRestriction]


def summarize_decision(body: RestrictionDecision) -> str:
    """Return the operator log summary."""
    subject = "a restriction" if body.id else f"the {KINDS.get(body.kind or '', 'restrictions')}"
    return f"{'Lift' if body.lift else 'Keep'} {subject} from before a restore"


async def _select(scope: OperatorScope, body: RestrictionFilter) -> list[NamedRestriction]:
    guild_id = None if body.guild is None else await find_guild_id(scope.runtime, body.guild)
    return [
        each
        for each in await scope.runtime.metadata.named_restrictions(guild_id)
        if body.id in (None, each.id) and body.kind in (None, each.kind)
    ]


@operation()
async def list_kept_restrictions(scope: OperatorScope, body: RestrictionQuery) -> RestrictionList:
    """List the restrictions that restores have kept, in the order in which they can be lifted."""
    selected = await _select(scope, body)
    page = [each for each in selected if each.id > (body.after or 0)][: body.limit]
    rows = await scope.runtime.metadata.kept_restrictions([each.id for each in page])
    changes = {row.id: _list_changes(row) for row in rows}
    return RestrictionList(
        [
            RestrictionSummary(str(each.id), each.kind, each.subject, changes.get(each.id, []))
            for each in page
        ],
        dict(Counter(each.kind for each in selected)),
    )


def _list_changes(row: KeptRestriction) -> list[str]:
    if row.kind == "setting":
        return [row.kept]
    if row.kind in ("sanction", "channel", "community", "role"):
        return [name.removesuffix("_ms") for name in msgspec.json.decode(row.kept)]
    return []


@operation()
async def decide_kept_restrictions(
    scope: OperatorScope, body: RestrictionDecision
) -> DecisionResult:
    """Lift the first of the selected restrictions, or keep them for good."""
    runtime = scope.runtime
    selected = await _select(scope, body)
    rows = await runtime.metadata.kept_restrictions([each.id for each in selected[:MAX_DECISIONS]])
    await log_operator_action(scope, "decide_kept_restrictions", summary=summarize_decision(body))
    outdated = 0
    if body.lift:
        for row in rows:
            outdated += not await _lift(scope, row)
            await runtime.write([], [row])
    else:
        await runtime.write([], rows)
    if undecided := await runtime.metadata.named_restrictions(None):
        await raise_alert(runtime, RESTRICTIONS_ALERT, summarize(undecided), RESTRICTIONS_REMEDY)
    else:
        await clear_alert(runtime, RESTRICTIONS_ALERT)
    return DecisionResult(len(rows) - outdated, outdated, len(selected) - len(rows))


# On a crash: the caller repeats what is missing.
async def _lift(scope: OperatorScope, row: KeptRestriction) -> bool:
    """Return False if the restriction has changed since, or its subject is gone."""
    runtime = scope.runtime
    try:
        if row.guild_id is not None:
            params = {"guild_id": row.guild_id}
            return await dispatch(runtime, lift_guild_restriction, SYSTEM, params, row)
        if row.kind == "setting":
            return await _lift_setting(scope, row)
        handler = add_operator if row.kind == "operator" else restore_user
        params = {name: value for name, value in scope.params.items() if name != "entry_id"}
        await dispatch(runtime, handler, scope.caller, params, UserSelector(str(row.user_id)))
    except ApiError as exc:
        if exc.error.status >= 500:
            raise
        return False
    return True


async def _lift_setting(scope: OperatorScope, row: KeptRestriction) -> bool:
    settings = require_settings(scope)
    if msgspec.json.encode(settings.show().settings[row.name].value).decode() != row.kept:
        return False
    await settings.change({row.name: msgspec.json.decode(row.backup)})
    return True


@operation()
async def store_kept_restrictions(scope: SystemScope, body: StoredRestrictions) -> None:
    """Store the list once, after the migrations of an earlier version's backup."""
    if (entries := await unfinished_entries(scope)) is not None:
        await scope.runtime.write(body.restrictions, entries)
