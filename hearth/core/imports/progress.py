"""An import's allowed actions, cost estimates, progress and loss report."""

from collections import Counter
from collections.abc import Iterable

from msgspec.structs import astuple, replace

from hearth.core.imports.foreign import ImportLoss, SourceSurvey
from hearth.core.imports.forms import ImportAction
from hearth.core.imports.models import ImportCounts, ImportRun, ImportStatus

MESSAGES_PER_S, FILES_PER_S, FILE_BYTES_PER_S = 2_000, 20, 10_000_000
"""Throughput assumed by the preflight check."""

MESSAGE_BYTES, TEXT_OVERHEAD_FACTOR = 400, 4
"""Disk usage per message in the log and index: fixed bytes plus a multiple of the text size."""

MAX_SUBJECTS = 100
"""Subjects that a report names for one reason. Further losses are counted without a subject."""

MAX_SUBJECT_LENGTH = 200

_NOT_SAVED = "dce_files_not_saved"
"""The reason that recommends exporting with --media. Only the preflight check detects it."""

_EQUIVALENT_REASONS = {
    _NOT_SAVED: "file_not_in_source",
    "file_not_in_export": "file_not_in_source",
    "slack_files_hidden": "file_not_in_source",
    "slack_links_expired": "slack_file_refused",
}
"""Maps preflight reasons to the reason under which the import counts the same files."""

_STEPS_BY_STATE: dict[str, list[ImportAction]] = {
    ImportStatus.CHECKING: ["discard"],
    ImportStatus.CHECKED: ["start", "discard"],
    ImportStatus.FAILED: ["discard"],
    ImportStatus.RUNNING: ["pause", "undo"],
    ImportStatus.FOLLOWING: ["finish", "pause", "undo"],
    ImportStatus.PAUSED: ["resume", "finish", "undo"],
    ImportStatus.STOPPED: ["resume", "finish", "undo"],
    ImportStatus.DONE: ["undo"],
    ImportStatus.UNDONE: ["discard"],
}


def available_steps(run: ImportRun) -> list[ImportAction]:
    """Return the actions currently available. A reimport cannot be undone separately."""
    blocked = {"undo": run.is_reimport, "resume": run.reason == "community_deleted"}
    return [step for step in _STEPS_BY_STATE.get(run.state, []) if not blocked.get(step)]


def estimate_duration_s(survey: SourceSurvey) -> int:
    """Estimate an import's duration."""
    writing_s = sum(survey.messages.values()) / MESSAGES_PER_S
    files_s = survey.files / FILES_PER_S + survey.file_bytes / FILE_BYTES_PER_S
    return int(max(writing_s, survey.waiting_s) + files_s) + 1


def estimate_message_bytes(survey: SourceSurvey) -> int:
    """Return the expected disk space of the messages, without their files."""
    return (
        sum(survey.messages.values()) * MESSAGE_BYTES + survey.message_bytes * TEXT_OVERHEAD_FACTOR
    )


def percent_done(run: ImportRun) -> int:
    """Return the progress percentage, which reaches 100 only when everything is imported."""
    if run.fetched_at_ms is not None:
        return 100
    expected = 0 if run.checked is None else run.checked.counts.messages
    return min(99, 100 * run.messages_read // max(expected, 1))


def estimate_remaining_s(run: ImportRun) -> int | None:
    """Estimate a running import's remaining time, or return None if it is unknown."""
    if run.state != ImportStatus.RUNNING or run.checked is None or run.fetched_at_ms is not None:
        return None
    remaining = run.checked.counts.messages - run.messages_read
    if remaining <= 0:
        return None
    if not run.messages_read:
        return run.checked.duration_s
    return remaining * run.worked_ms // (1000 * run.messages_read) + 1


def add_counts(one: ImportCounts, other: ImportCounts) -> ImportCounts:
    """Return the sums of two sets of counts."""
    sums = (a + b for a, b in zip(astuple(one), astuple(other), strict=True))
    return ImportCounts(**dict(zip(ImportCounts.__struct_fields__, sums, strict=True)))


def merge_losses(
    known: Iterable[ImportLoss], new: Iterable[ImportLoss], *, repeated: bool = False
) -> tuple[ImportLoss, ...]:
    """Merge losses into a report with one entry per reason and subject.

    `repeated` losses are rediscovered on every resume, so their counts are not summed.
    """
    lines = Counter({(loss.reason, loss.subject): loss.count for loss in known})
    subjects = Counter(reason for reason, _ in lines)
    overflow: Counter[tuple[str, str]] = Counter()
    for loss in new:
        key = loss.reason, sanitize_subject(loss.subject)
        if key not in lines and key not in overflow:
            subjects[loss.reason] += 1
            if subjects[loss.reason] > MAX_SUBJECTS:
                key = loss.reason, ""
        overflow[key] += loss.count
    merged = lines | overflow if repeated else lines + overflow
    return tuple(ImportLoss(reason=r, subject=s, count=count) for (r, s), count in merged.items())


def build_loss_report(run: ImportRun) -> tuple[ImportLoss, ...]:
    """Return all of a started import's losses, including those only the preflight check saw."""
    if run.started_at_ms is None or run.checked is None:
        return ()
    losses, same = run.losses, _EQUIVALENT_REASONS[_NOT_SAVED]
    causes = {
        loss.reason for loss in run.checked.losses if _EQUIVALENT_REASONS.get(loss.reason) == same
    }
    if causes == {_NOT_SAVED}:
        losses = [replace(e, reason=_NOT_SAVED) if e.reason == same else e for e in losses]
    seen = {loss.reason for loss in losses}
    # With several causes, the import cannot tell them apart. The check's line keeps the advice.
    seen |= {
        reason
        for reason, other in _EQUIVALENT_REASONS.items()
        if other in seen and reason != _NOT_SAVED
    }
    predicted = (loss for loss in run.checked.losses if loss.reason not in seen)
    return tuple(sorted((*losses, *predicted), key=lambda loss: loss.reason))


def sanitize_subject(text: str) -> str:
    """Truncate a foreign name and remove characters that a database could reject."""
    return text[:MAX_SUBJECT_LENGTH].replace("\0", "").encode(errors="replace").decode()
