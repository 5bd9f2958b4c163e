"""The state of the server as the console shows it: settings, statistics, backups and tasks."""

from datetime import datetime
from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.backups.manifest import BackupCounts
from hearth.core.backups.retention import BackupRecord
from hearth.core.backups.takeover import TakeoverReason
from hearth.core.cluster.status import NodeLoad
from hearth.core.voice.ports import MediaHealth
from hearth.core.wire_names import wire_name


class StoredSettings(Struct, frozen=True, gc=False, kw_only=True):
    """The one row with all console settings. `content` is a sealed JSON object."""

    id: int
    revision: int
    """Counts the changes, so that no process applies an older row after a newer one."""
    content: bytes


class SettingInfo(Struct, kw_only=True):
    """One setting. For a `secret`, `value` only says whether it is set."""

    value: Any
    default: Any
    secret: bool
    fixed: bool
    """Whether the file or the environment decides it."""
    stored: bool
    """Whether the console has a value for it."""
    at_start: bool
    """Whether a change requires a restart."""
    fault: str | None
    """Why the stored value is not used."""


class SettingList(Struct):
    """The console settings, by `section.key`."""

    settings: dict[str, SettingInfo]


@wire_name("Figures")
class StatisticsSample(Struct, frozen=True, gc=False, kw_only=True):
    """Statistics for the `step_s` seconds from `at_s`, of which `minutes` were measured.

    `messages` and `busy_permille` are sums, `free_bytes` is the minimum, and the others are
    maximums. A later period overwrites the row with the same `slot`.
    """

    step_s: int = 0
    slot: int = 0
    at_s: int = 0
    minutes: int = 1
    online: int
    messages: int
    in_voice: int
    busy_permille: int
    """CPU usage, in thousandths of a core."""
    memory_bytes: int
    free_bytes: int
    lag_ms: int


class TaskFinding(Struct, frozen=True):
    """One result of a task, and what to do about it. `check` names the part of the server."""

    check: str
    state: Literal["ok", "warning", "trouble"]
    text: str
    todo: str = ""
    take_over: TakeoverReason | UnsetType = UNSET
    """Set if backups are blocked until the destination is taken over."""
    advice: str | UnsetType = UNSET
    """A stable identifier for a check's `todo`. Empty unless the console has a button for it."""


class MaintenanceTask(Struct, kw_only=True):
    """The latest run of a background task. It is running while `ended_at` is None."""

    started_at: str
    ended_at: str | None = None
    findings: list[TaskFinding] = []
    value: Any = None
    """The equivalent command's result, if findings cannot express it."""


class BackupsState(Struct, kw_only=True):
    """The scheduled backups. `kept` are those that the last run found at the destination.

    `local` are those in the data directory, and `external` is the setting.
    """

    place: str | None = None
    running: bool = False
    next_at: str | None = None
    kept: list[BackupRecord] = []
    local: list[BackupRecord] = []
    makes_local: bool = False
    external: bool = False


class CertificateState(Struct, kw_only=True):
    """The certificate. `source` is `none` for plain HTTP, also behind a proxy."""

    source: Literal["none", "files", "acme", "own"] = "none"
    origin: str
    names: list[str] = []
    ends_at: str | None = None
    renews_at: str | None = None
    failure: TaskFinding | None = None
    failed_at: str | None = None


class UpdatesState(Struct, kw_only=True):
    """Available updates, and whether the last upgrade can be rolled back."""

    looks: bool
    """Whether update checks are on."""
    suggested_url: str | None = None
    """The release page of this build."""
    looked_at: str | None = None
    failure: str | None = None
    newer: str | None = None
    can_install: bool = False
    steps: str
    """How to install a release in a terminal."""
    rollback_version: str | None = None
    rollback_until: str | None = None
    """When the snapshot is deleted. None if a rollback needs none, or is not possible."""
    rollback_since: str | None = None
    """When the snapshot was made. A rollback undoes everything since."""
    can_roll_back: bool = False
    rollback_unsupported: list[str] = []
    """The kinds of users' choices that the earlier version can't fully keep, in English."""
    commit: str | None = None
    """The Git commit of the running version, if it is known."""
    data_format: int = 0
    """The number of its newest migration."""
    notes: list[str] = []
    """The notes of the last upgrade, in English, while its snapshot exists."""


RecoveryStep = Literal[
    "find", "test_key", "prepare", "restore", "discard", "rollback", "delete_kept"
]


class RecoveryForm(Struct):
    """A step of a restore or a rollback.

    `key` is the private key for `backup`, unless that is a local one. `place` holds the settings of
    a destination to read from, by `section.key`, and defaults to the server's own. A `restore`
    confirms the `preparation` that the operator has seen, and a `rollback` the `version` to return
    to.
    """

    step: RecoveryStep
    backup: Annotated[str, Meta(pattern=r"\A((local/)?\d{4}-\d\d-\d\d\.\d{1,9})?\Z")] = ""
    key: Annotated[str, Meta(max_length=16_384)] = ""
    place: Annotated[dict[str, Any], Meta(max_length=20)] = {}
    preparation: Annotated[str, Meta(max_length=64)] = ""
    version: Annotated[str, Meta(max_length=64)] = ""


class PreparedRestore(Struct, kw_only=True):
    """A backup that is fetched and verified. `returning` is 0: accounts stay deleted."""

    id: str
    backup: str
    made_at: datetime
    counts: BackupCounts
    operators: list[str]
    damaged_files: int
    damaged_messages: int
    other_server: bool
    new_place: bool
    """Whether the server, which has no destination, adopts that of the backup."""
    returning: int = 0
    authors_return: bool = False
    """Whether erased imported authors come back, or objections to imports are lost."""
    has_retention_rules: bool = False


class RecoveryResult(Struct, kw_only=True):
    """The last restore of `backup`, or rollback to `version`. `returned` are deleted accounts."""

    at: str
    backup: str
    version: str
    failure: str
    returned: list[str]
    authors_returned: bool
    log_lost: bool
    """Whether the newer entries of the operator log could not be carried over."""
    returned_count: int = 0
    """The total number of revived accounts. `returned` is truncated."""
    settings_lost: bool = False
    """Whether backups are paused because their newer settings could not be carried over."""


class RecoveryState(Struct, kw_only=True):
    """Restore status. `obstacle` says why none is possible, and `kept` lists replaced data."""

    obstacle: str | None
    prepared: PreparedRestore | None
    kept: list[str]
    last: RecoveryResult | None = None


class NodeSummary(Struct):
    """A cluster node. `load` is None if it doesn't respond. If it's down, `name` is its address."""

    name: str
    coordinator: bool
    partitions: int
    load: NodeLoad | None


class MaintenanceState(Struct, kw_only=True):
    """The state of the running server. `waiting` lists the settings that need a restart."""

    started_at: str
    cluster: bool
    waiting: list[str]
    backups: BackupsState
    certificate: CertificateState
    updates: UpdatesState
    recovery: RecoveryState
    voice_processes: list[MediaHealth]
    nodes: list[NodeSummary] = []
