"""Applies a restore or a rollback from the console while no process has the stores open."""

import logging
import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec.structs import replace

from hearth import __version__
from hearth.config import Config
from hearth.config.stored_settings import MEDIA_ADDRESS_SETTINGS
from hearth.core.backups.manifest import KEY_FILE, METADATA_FILE
from hearth.server.backups.schedule import BACKUP_STATE_FILE
from hearth.server.operator.subcommands import build_command
from hearth.server.upgrades.installation import get_executable
from hearth.store.backups import swap
from hearth.store.backups.carry_over import carry_backup_settings, carry_operator_log, immutable_uri
from hearth.store.backups.swap import LAST_RESULT_FILE, STAGING_DIR, RecoveryPlan
from hearth.store.data_directory import PLAN_FILE, RESTORE_DIR
from hearth.store.lock import AlreadyRunningError, lock_directory
from hearth.store.upgrades.executable import Executable
from hearth.store.upgrades.snapshot import REPORT_FILE, ROLLBACK_DIR
from hearth.util import child_process, server_lock

logger = logging.getLogger(__name__)


def apply_recovery(config: Config) -> None:
    """Apply the pending recovery plan. After a failure, the server restarts with its old data."""
    data = config.server.data
    if (plan := swap.read_plan(data / STAGING_DIR / PLAN_FILE)) is None:
        return
    if not plan.backup:
        _roll_back(config, plan)
        return
    try:
        lock_fd = lock_directory(data)
        try:
            # Without its instance ID, the server needs a failover to write there.
            if plan.new_place:
                (data / BACKUP_STATE_FILE).unlink(missing_ok=True)
            swap.commit(data, plan)
            swap.finish(data)
        finally:
            os.close(lock_fd)
    except (AlreadyRunningError, OSError) as error:
        logger.error("restore interrupted reason=%s", error)
        if not (data / RESTORE_DIR).exists():  # Otherwise the next start completes it.
            if isinstance(error, OSError):
                with suppress(OSError):
                    swap.discard_staged(data)  # Frees space for the result on a full disk.
            _save_result(data, replace(plan, failure=str(error)))


def resume_recovery(config: Config) -> bool:
    """Finish a recovery that a crash interrupted. Return whether the process must re-execute."""
    data = config.server.data
    if (data / RESTORE_DIR / PLAN_FILE).exists():
        lock_fd = lock_directory(data)
        try:
            swap.finish(data)
        finally:
            os.close(lock_fd)
    if (plan := swap.read_plan(data / STAGING_DIR / PLAN_FILE)) is None or plan.backup:
        return False
    # Repeat only a committed rollback: a second one could go back further.
    if (data / ROLLBACK_DIR).exists():
        return _roll_back(config, plan)
    if _is_rolled_back(data, plan):
        _finish_rollback(data, plan)
    return False


def _is_rolled_back(data: Path, plan: RecoveryPlan) -> bool:
    """Return whether `hearth rollback` has completed a plan."""
    if plan.with_data:
        since = swap.list_rolled_back(data, plan.entry.at_ms / 1000)
        return bool(since) and not (data / ROLLBACK_DIR).exists()
    path = get_executable()
    return plan.version == __version__ and path is not None and Executable(path).previous() is None


def _roll_back(config: Config, plan: RecoveryPlan) -> bool:
    """Run `hearth rollback`, and return whether it has succeeded."""
    data, command = config.server.data, build_command(config, "rollback", "--yes")
    _, error = child_process.run(command, server_lock.pass_on())
    if error is None or _is_rolled_back(data, plan):
        _finish_rollback(data, plan)
        return True
    failure = error.rpartition("Error: ")[2]
    logger.error("rollback failed reason=%s", failure)
    _save_result(data, replace(plan, failure=failure))
    if not (data / ROLLBACK_DIR).exists():
        swap.discard_staged(data)
    return False


def _finish_rollback(data: Path, plan: RecoveryPlan) -> None:
    """Clean up after `hearth rollback`. The plan is deleted last, so that startup can retry."""
    _save_result(data, _carry_over(data, plan) if plan.with_data else plan)
    swap.discard_staged(data)


def _carry_over(data: Path, plan: RecoveryPlan) -> RecoveryPlan:
    """Copy the newer operator log, backup settings and voice addresses into the rolled-back data.

    Return the plan, updated with what could not be carried over.
    """

    def carry_settings(newer: str, older: Path) -> bool:
        carry_backup_settings(newer, older, (data / KEY_FILE).read_bytes(), MEDIA_ADDRESS_SETTINGS)
        return True

    has_log, has_settings = (
        _try_carry_over(data, carry_operator_log),
        _try_carry_over(data, carry_settings),
    )
    if not has_settings:
        # An older retention policy could delete backups, so force a failover first.
        try:
            (data / BACKUP_STATE_FILE).unlink(missing_ok=True)
        except OSError as error:
            logger.error("could not pause backups reason=%s", error)
    if not _has_objections(data):
        plan = replace(plan, returned=replace(plan.returned, authors=True))
    return replace(plan, log_lost=not has_log, settings_lost=not has_settings)


def _has_objections(data: Path) -> bool:
    """Return whether `hearth rollback` has reported that it kept the newer objections."""
    try:
        report = swap.list_rolled_back(data)[-1].with_name(REPORT_FILE).read_bytes()
        return msgspec.json.decode(report, type=dict[str, object]).get("objections_lost") is False
    except (IndexError, OSError, msgspec.DecodeError) as error:
        logger.warning("could not read rollback report reason=%s", error)
        return False


def _try_carry_over(data: Path, carry: Callable[[str, Path], bool]) -> bool:
    """Run `carry` from the metadata that were set aside last, and return whether it succeeds."""
    try:
        lock_fd = lock_directory(data)
        try:
            rolled_back = swap.list_rolled_back(data)
            return bool(rolled_back) and carry(immutable_uri(rolled_back[-1]), data / METADATA_FILE)
        finally:
            os.close(lock_fd)
    except (AlreadyRunningError, OSError) as error:
        logger.warning("could not carry over newer data reason=%s", error)
        return False


def _save_result(data: Path, plan: RecoveryPlan) -> None:
    try:
        swap.save_plan(data / LAST_RESULT_FILE, plan)
    except OSError as error:
        logger.warning("could not save recovery result reason=%s", error)
