"""The operations by which the operator makes backups."""

from msgspec import Struct

from hearth.actions.operator.operator_log import write_down
from hearth.core.errors import FEATURE_DISABLED, Refused, invalid_form
from hearth.core.operations import operation
from hearth.core.ports.backup_schedule import Report, Trouble
from hearth.core.ports.backups import BackupFailed, Counts
from hearth.world.scopes import AsOperator


class BackupCreate(Struct):
    """The new directory on the server's machine, and an earlier backup to share files with."""

    directory: str
    previous: str | None = None


class BackupMade(Struct):
    """A finished backup: what it holds, and which damage it found (see `Manifest`).

    Writing stood still for `barrier_ms` milliseconds.
    """

    directory: str
    barrier_ms: float
    counts: Counts
    lost: tuple[str, ...]
    replaced: tuple[str, ...]
    damaged_messages: tuple[str, ...]
    replaced_messages: tuple[str, ...]
    bucket: str = ""


class BackupSend(Struct):
    """Whether to restore the new backup for a test, and whether to take the place over."""

    test: bool = False
    take_over: bool = False


@operation(name="send_backup")
async def send_backup(here: AsOperator, body: BackupSend) -> Report:
    """Make the scheduled backup now, after recording it in the operator log."""
    schedule = here.world.backup_schedule
    if schedule is None:
        text = "The server has no place for backups."
        remedy = (
            "Set place and public_keys in section [backups] of a settings file. Name this file with"
            " --config, here and in `hearth serve`, and restart the server."
        )
        return Report(backup_trouble=Trouble(text, remedy))
    await write_down(here, "send_backup")
    return await schedule.run(test=body.test, take_over=body.take_over)


@operation(name="create_backup")
async def create_backup(here: AsOperator, body: BackupCreate) -> BackupMade:
    """Back up all data while the server runs, after recording it in the operator log."""
    world = here.world
    if world.backups is None:
        raise Refused(FEATURE_DISABLED)
    await write_down(here, "create_backup")
    await world.read_marks.flush()
    async with world.collecting:
        try:
            manifest, barrier_ms = await world.backups.make(body.directory, body.previous)
        except BackupFailed as error:
            raise invalid_form((("directory",), "BACKUP_FAILED", str(error))) from error
    return BackupMade(
        body.directory,
        round(barrier_ms, 3),
        manifest.counts,
        manifest.lost,
        manifest.replaced,
        manifest.damaged_messages,
        manifest.replaced_messages,
        manifest.bucket,
    )
