"""An import warns of each retention rule that will erase its history, and buries no warning."""

import asyncio

from hearth.actions.operator.expiry_alerts import update_expiry_alerts
from hearth.commands.admin.import_output import format_check, format_report
from hearth.core.imports.foreign import ForeignAttachment
from hearth.core.imports.sanitize import LossTracker
from hearth.core.moderation.retention.models import RetentionLimits, RetentionRule, channel_target
from tests.support.actions.fake_source import OLD, TALK
from tests.support.actions.import_runs import ImportEnv, move
from tests.support.actions.retention import set_rule

__all__ = ["move"]


async def test_the_check_and_the_report_show_the_current_rules(move: ImportEnv) -> None:
    await set_rule(move.app, 0, audit_log_days=30)
    assert (await move.check())["warnings"] == []
    await set_rule(move.app, 0, message_days=365)
    assert "It deletes messages after 365 days." in "".join(format_check(await move.shown()))
    await move.step("start", owner="dan")
    await move.rested()
    limits = RetentionLimits(file_days=7)
    await move.runtime.write(
        [
            RetentionRule(target_id=id, guild_id=OLD, channel_id=channel, limits=limits, clock_ms=0)
            for id, channel in ((OLD, None), (channel_target(TALK), TALK))
        ]
    )
    run = await move.shown()
    assert {each["reason"] for each in run["warnings"]} == {
        f"retention_of_{target}" for target in ("server", "community", "channel")
    }
    assert "It deletes files after 7 days in #talk." in "".join(format_report(run))
    await move.step("undo")
    assert (await move.rested())["warnings"] == []


async def test_the_alert_is_recounted_when_an_import_ends(move: ImportEnv) -> None:
    await set_rule(move.app, 0, message_days=1)
    coordinator = move.app.coordinator
    await move.check()
    await update_expiry_alerts(coordinator)
    coordinator.messages.expiry_changed.clear()
    await move.step("start", owner="dan")
    await move.rested()
    await asyncio.wait_for(coordinator.messages.expiry_changed.wait(), 30)
    await update_expiry_alerts(coordinator)
    (alert,) = (alert for alert in coordinator.alerts.active() if alert.key == "retention")
    assert "Messages: 0" not in alert.text


async def test_missing_files_bury_no_other_loss(move: ImportEnv) -> None:
    for number in range(200, 230):
        files = [ForeignAttachment(id=0, filename=f"{number}-{n}.png") for n in range(5)]
        move.old.say(TALK, [number], attachments=files)
    move.old.say(TALK, [230], type=999)
    *_, other, missing = format_report(await move.whole())
    assert other.startswith("- System messages were left out")
    assert missing.split("\n")[4:] == ["and 147 more"]


def test_each_reason_has_room_for_its_subjects() -> None:
    losses = LossTracker()
    for number in range(300):
        losses.add("file_not_in_source", str(number))
    losses.add("channel_denials", "staff")
    *_, unnamed, last = losses.take()
    assert (unnamed.subject, unnamed.count, last.subject) == ("", 100, "staff")
