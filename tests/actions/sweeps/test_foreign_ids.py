"""No operation reads or changes an object because the request names its ID.

Each ID in each sample request is replaced by a real one from elsewhere, alone and together with the
IDs that belong to it. The request must be rejected without effects, unless `id_exceptions.py` says
otherwise. The unmodified request must succeed. The sources of foreign IDs are:

- stranger: another guild, user or application, which have nothing to do with the caller
- dm: a DM between other users
- hidden: a channel in the same guild that the caller can no longer see
- peer: another member of the same channel
- guild, channel, webhook, …: a second object of the caller, other than the one in the path
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

import pytest

from hearth.core.errors import ApiError
from hearth.core.operations import OPERATIONS
from hearth.core.permissions import P
from hearth.store.sql.database import SqlConnection
from tests.support.actions import exports
from tests.support.actions.app import all_rows
from tests.support.actions.crashes import settle
from tests.support.sweeps.id_exceptions import IGNORED, NOT_SWEPT, REFERENCES, SHARED
from tests.support.sweeps.recipes import CHANNELS, RECIPES
from tests.support.sweeps.requests import Request, Slot, client_operations, is_listed
from tests.support.sweeps.samples import id_fields, samples
from tests.support.sweeps.tenant import Tenant

IN_DMS = {"channel", "target", "message", "target_message", "attachment", "poll"}
PERSONAL = {"upload", "forum_upload", "scheduled", "modal"}
NAMED_PARENTS = {"bot", "channel", "stage", "thread"}
"""Parents that a request can also name through its body, query or caller."""
LOOKUPS = (
    "refresh_attachment_urls|request_(last_messages|guild_members)|act_on_guild_members",
    "guild_search query.channel_id|ack_bulk body.read_states.channel_id",
    "(global_search|look_up_search_users) query.(channel|guild)_id",
    "invite_resolve query.guild_scheduled_event_id",
    "list_message_previews body.channels.channel_id",
)
"""These succeed with any ID, so the control must also have a different outcome."""

BY_MODULE = defaultdict[str, list[str]](list)
for _name in client_operations():
    BY_MODULE[OPERATIONS[_name].handler.__module__.removeprefix("hearth.actions.")].append(_name)


class Swap(NamedTuple):
    """Placeholders to fill from a source."""

    source: str
    slots: tuple[Slot, ...]


class Outcome(NamedTuple):
    is_accepted: bool
    response: Any
    commits: list[Any]
    removed_rows: set[Any]
    """The previous values of the SQL rows that were updated or deleted."""
    added_rows: set[Any]

    @property
    def has_effects(self) -> bool:
        return bool(self.commits or self.removed_rows or self.added_rows)

    def outline(self) -> object:
        """Return what two equivalent requests have in common."""
        events = [event.name for commit in self.commits for event in commit.events]
        return self.is_accepted, shape(self.response), events


def shape(value: Any) -> Any:
    """Return JSON data with lengths in place of its IDs and texts."""
    if isinstance(value, dict):
        return [(len(key), shape(item)) for key, item in value.items() if key != "position"]
    if isinstance(value, list):
        return [shape(item) for item in value]
    is_id = isinstance(value, int) and value > 1 << 32
    return len(str(value)) if is_id or isinstance(value, str) else value


def swept_slots(request: Request) -> list[Slot]:
    slots = [slot for slot in request.slots() if slot.kind != "name"]
    return [slot for slot in slots if not is_listed(NOT_SWEPT, f"{request.name} {slot.field}")]


def swaps(home: Tenant, request: Request) -> Iterator[Swap]:
    slots, ancestors = swept_slots(request), home.ancestors
    path = [slot for slot in slots if slot.field.startswith("path.")]
    for slot in slots:
        sources = ["stranger"]
        if slot.kind in IN_DMS:
            sources.append("dm")
        if slot.kind in PERSONAL:
            sources.append("peer")
        if request.by == "user" and ancestors[slot.kind] & CHANNELS:
            sources.append("hidden")
        # The caller may use both parents, but the path names only one of them.
        earlier = path[: path.index(slot)] if slot in path else path
        parents = {other.kind for other in earlier}
        parents |= {"guild", "channel"} & {a for p in parents for a in ancestors[p]}
        parents |= NAMED_PARENTS & {request.by, *(o.kind for o in slots if o.kind != slot.kind)}
        sources += sorted(parents & ancestors[slot.kind])
        family = [other for other in slots if other != slot and slot.kind in ancestors[other.kind]]
        for source in sources:
            yield Swap(source, (slot,))
            children = [
                other
                for other in family
                if other not in earlier and (source != "dm" or other.kind in IN_DMS)
            ]
            # With its token, an ID is no longer foreign.
            if children and not any(other.key == "token" for other in (slot, *children)):
                yield Swap(source, (slot, *children))


class Sweep:
    """Runs the swaps of requests, and collects the faults."""

    def __init__(self, stranger: Tenant) -> None:
        self.app, self.stranger = stranger.app, stranger
        self.faults: list[str] = []
        self._neighbors: dict[str, Tenant] = {}
        self._home = Tenant(self.app, RECIPES)
        self._in_dm = Tenant(self.app, RECIPES | dict.fromkeys(CHANNELS, RECIPES["dm"]))
        self._rows: tuple[int, set[Any]] = -1, set()

    async def run(self, request: Request, done: set[tuple[str, Swap]]) -> None:
        """Sweep a request, except for the path swaps that earlier samples have `done`."""
        await self._reset(request)
        for swap in swaps(self._home, request):
            label = f"{request.name} {swap.slots[0].field} {swap.source} {swap.slots[0].kind}"
            if (request.by, swap) not in done and not is_listed(SHARED, label):
                if all(slot.field.startswith("path.") for slot in swap.slots):
                    done.add((request.by, swap))
                if fault := await self._try(request, swap, label):
                    self.faults.append(f"{label}: {fault}")
        await self._home.send(request)

    async def _reset(self, request: Request) -> None:
        self._home, self._neighbors = Tenant(self.app, RECIPES), {}
        await self._home.prepare(request)

    async def _try(self, request: Request, swap: Swap, label: str) -> str | None:
        other = await self._neighbor(request, swap.source)
        values = {slot: (await other.get(slot.kind))[slot.key] for slot in swap.slots}
        foreign = ids_of(other) - ids_of(self._home)
        if values.items() <= (await self._home.prepare(request)).items():
            return None  # A user stays the same in another channel.
        outcome = await self._observe(request, values)
        output = repr((outcome.response, outcome.commits, outcome.added_rows))
        if any(id in output and id not in repr(values) for id in foreign):
            return f"revealed foreign data: {output}"
        if any(id in repr(outcome.removed_rows) for id in foreign) or any(
            str(commit.aggregate_id) in foreign for commit in outcome.commits
        ):
            return f"changed foreign data: {outcome}"
        if not outcome.is_accepted:
            return f"rejected with effects: {outcome}" if outcome.has_effects else None
        if is_listed(REFERENCES, label):
            return None
        if not is_listed(IGNORED, label):
            return f"accepted: {outcome.response}"
        unknown = await self._observe(request, {s: unknown_like(v) for s, v in values.items()})
        if outcome.outline() != unknown.outline():
            return f"differs from an unknown ID: {outcome.response}, {unknown.response}"
        if is_listed(LOOKUPS, label):
            control = await self._observe(request, {})
            if control.outline() == unknown.outline():
                return "the sample's own ID is ignored too"
        return None

    async def _neighbor(self, request: Request, source: str) -> Tenant:
        if source in self._neighbors:
            return self._neighbors[source]
        if source == "stranger":
            other = self.stranger
        elif source == "dm":
            other = self._in_dm
        elif source == "peer":
            other = self._home.fork(PERSONAL | {"interaction"})
            other.objects["user"] = other.objects["owner"]
        else:
            other = self._home.fork(CHANNELS if source == "hidden" else {source})
        if source == "hidden":
            # The caller creates the objects, and then loses access to their channels.
            for slot in request.slots():
                await other.get(slot.kind)
            for kind in sorted(CHANNELS & other.objects.keys()):
                await other.call(
                    "set_channel_permission_overwrite",
                    {"type": 0, "deny": P.VIEW_CHANNEL},
                    by="owner",
                    channel_id=f"{{{kind}}}",
                    overwrite_id="{guild}",
                )
        self._neighbors[source] = other
        return other

    async def _observe(self, request: Request, values: Mapping[Slot, object]) -> Outcome:
        """Send a request. If it has effects, start over with new objects."""
        # An earlier sample may have started an export or a deletion.
        await exports.made(self.app)
        await settle(self.app)
        before = await self._read_rows()
        self.app.commits.clear()
        try:
            is_accepted, response = True, await self._home.send(request, values)
        except ApiError as exc:
            if exc.error.status not in (400, 401, 403, 404):
                raise
            is_accepted, response = False, exc.body
        after = await self._read_rows()
        outcome = Outcome(
            is_accepted, response, [*self.app.commits], before - after, after - before
        )
        if outcome.has_effects:
            await self._reset(request)
        return outcome

    async def _read_rows(self) -> set[Any]:
        def read(connection: SqlConnection) -> None:
            (changes,) = connection.all("SELECT total_changes()")[0]
            if changes != self._rows[0]:
                tables = all_rows(connection).items()
                self._rows = changes, {(name, row) for name, rows in tables for row in rows}

        await self.app.leader.metadata._database.read(read)
        return self._rows[1]


def ids_of(tenant: Tenant) -> set[str]:
    return {str(id) for item in tenant.objects.values() if (id := item.get("id"))}


def unknown_like(value: object) -> str:
    """Return an ID or token of the same format that doesn't exist."""
    text = str(value)
    return str(int(text) + (1 << 20)) if text.isdigit() else text.swapcase()


@pytest.mark.parametrize("app", [1], indirect=True)
@pytest.mark.parametrize("module", BY_MODULE)
@pytest.mark.low_thresholds
async def test_foreign_ids_are_rejected(tenant: Tenant, module: str) -> None:
    sweep = Sweep(tenant)
    for name in BY_MODULE[module]:
        done = set[tuple[str, Swap]]()
        for request in filter(swept_slots, samples(name)):
            try:
                await sweep.run(request, done)
            except ApiError as exc:
                sweep.faults.append(f"{name}: invalid sample: {exc.body} {request.parts}")
    assert not sweep.faults, "\n".join(sweep.faults)


def test_every_id_field_is_swept() -> None:
    missing = [
        f"{name} {field}"
        for name in client_operations()
        for field in id_fields(name).keys() - {s.field for r in samples(name) for s in r.slots()}
        if not is_listed(NOT_SWEPT, f"{name} {field}")
    ]
    assert not missing, "Add a request to samples.py, or a reason to id_exceptions.py."
