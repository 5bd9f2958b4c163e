"""Operations that create backups on demand."""

from msgspec import Struct

from hearth.actions.operator.operator_log import log_operator_action
from hearth.core.backups.manifest import BackupCounts, BackupError
from hearth.core.backups.schedule import BackupProblem, BackupReport
from hearth.core.errors import FEATURE_DISABLED, ApiError, invalid_form
from hearth.core.operations import operation
from hearth.runtime.scopes import OperatorScope


class BackupCreateForm(Struct):
    """The new directory on the server's machine, and an earlier backup to share files with."""

    directory: str
    previous: str | None = None


class CreatedBackup(Struct):
    """A finished backup, with the corruption that it found (see `BackupManifest`).

    Writes were paused for `barrier_ms` milliseconds.
    """

    directory: str
    barrier_ms: float
    counts: BackupCounts
    lost: tuple[str, ...]
    replaced: tuple[str, ...]
    damaged_messages: tuple[str, ...]
    replaced_messages: tuple[str, ...]
    bucket: str = ""
    damaged_stores: tuple[str, ...] = ()
    missing_messages: int = 0
    is_damaged: bool = False


class BackupSendForm(Struct):
    """Whether to test-restore the new backup, and whether to take over the destination."""

    test: bool = False
    take_over: bool = False


@operation()
async def send_backup(scope: OperatorScope, body: BackupSendForm) -> BackupReport:
    """Log and make the scheduled backup now. Without a destination, it is a local one."""
    schedule, local = scope.runtime.backups.schedule, scope.runtime.backups.local
    if schedule is None and local is not None and local.is_enabled() and not body.take_over:
        await log_operator_action(scope, "send_backup")
        return await local.run()
    if schedule is None:
        text = "The server has no backup destination."
        remedy = (
            "Set backups.place and backups.public_keys in a config file. Pass it with --config,"
            " both here and to `hearth serve`, and restart the server."
        )
        return BackupReport(backup_trouble=BackupProblem(text, remedy))
    await log_operator_action(scope, "send_backup")
    return await schedule.run(test=body.test, take_over=body.take_over)


@operation()
async def create_backup(scope: OperatorScope, body: BackupCreateForm) -> CreatedBackup:
    """Back up all data while the server runs, after recording it in the operator log."""
    runtime = scope.runtime
    if runtime.backups.creator is None:
        raise ApiError(FEATURE_DISABLED)
    await log_operator_action(scope, "create_backup")
    await runtime.read_states.flush()
    async with runtime.files.gc_lock:
        try:
            manifest, barrier_ms = await runtime.backups.creator.create(
                body.directory, body.previous
            )
        except BackupError as error:
            raise invalid_form((("directory",), "BACKUP_FAILED", str(error))) from error
    return CreatedBackup(
        body.directory,
        round(barrier_ms, 3),
        manifest.counts,
        manifest.lost,
        manifest.replaced,
        manifest.damaged_messages,
        manifest.replaced_messages,
        manifest.bucket,
        manifest.damaged_stores,
        manifest.missing_messages,
        manifest.count_damage() > 0,
    )
