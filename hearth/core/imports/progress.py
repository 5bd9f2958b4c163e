"""Rules of an import's course: its steps, its cost, its progress and its report."""

from collections import Counter
from collections.abc import Iterable

from msgspec.structs import astuple, replace

from hearth.core.imports.foreign import Loss, Survey
from hearth.core.imports.state import Counts, Import, State
from hearth.core.models.imports import Step

MESSAGES_PER_S, FILES_PER_S, FILE_BYTES_PER_S = 2_000, 20, 10_000_000
"""The speeds that the check expects."""

MESSAGE_BYTES, TEXT_COPIES = 400, 4
"""Disk space of a message in log and search index: these bytes, and this multiple of its text."""

MOST_SUBJECTS = 100
"""Subjects that a report names for one reason. Further losses are counted without a subject."""

SUBJECT_CHARACTERS = 200

_NOT_SAVED = "dce_files_not_saved"
"""The reason that advises to export with --media. Only the check sees it."""

_MET_AS = {
    _NOT_SAVED: "file_not_in_source",
    "file_not_in_export": "file_not_in_source",
    "slack_files_hidden": "file_not_in_source",
    "slack_links_expired": "slack_file_refused",
}
"""Reasons of a check, each with the reason under which the import counts the same files."""

_STEPS: dict[str, list[Step]] = {
    State.CHECKING: ["discard"],
    State.CHECKED: ["start", "discard"],
    State.FAILED: ["discard"],
    State.RUNNING: ["pause", "undo"],
    State.FOLLOWING: ["finish", "pause", "undo"],
    State.PAUSED: ["resume", "finish", "undo"],
    State.STOPPED: ["resume", "finish", "undo"],
    State.DONE: ["undo"],
    State.UNDONE: ["discard"],
}


def steps_of(run: Import) -> list[Step]:
    """Return the steps that an operator can take now. A later run has no undo of its own."""
    barred = {"undo": run.again, "resume": run.reason == "community_deleted"}
    return [step for step in _STEPS.get(run.state, []) if not barred.get(step)]


def duration_s(survey: Survey) -> int:
    """Return the expected time of an import."""
    writing_s = sum(survey.messages.values()) / MESSAGES_PER_S
    files_s = survey.files / FILES_PER_S + survey.file_bytes / FILE_BYTES_PER_S
    return int(max(writing_s, survey.waiting_s) + files_s) + 1


def message_bytes(survey: Survey) -> int:
    """Return the expected disk space of the messages, without their files."""
    return sum(survey.messages.values()) * MESSAGE_BYTES + survey.message_bytes * TEXT_COPIES


def percent(run: Import) -> int:
    """Return the progress. It is 100 only once everything has come over."""
    if run.fetched_at_ms is not None:
        return 100
    expected = 0 if run.checked is None else run.checked.counts.messages
    return min(99, 100 * run.messages_read // max(expected, 1))


def remaining_s(run: Import) -> int | None:
    """Return the time that a running import still needs, or None if nothing tells it."""
    if run.state != State.RUNNING or run.checked is None or run.fetched_at_ms is not None:
        return None
    left = run.checked.counts.messages - run.messages_read
    if left <= 0:
        return None
    if not run.messages_read:
        return run.checked.duration_s
    return left * run.worked_ms // (1000 * run.messages_read) + 1


def added(one: Counts, other: Counts) -> Counts:
    """Return the sums of two sets of counts."""
    sums = (a + b for a, b in zip(astuple(one), astuple(other), strict=True))
    return Counts(**dict(zip(Counts.__struct_fields__, sums, strict=True)))


def with_losses(
    known: Iterable[Loss], new: Iterable[Loss], *, repeated: bool = False
) -> tuple[Loss, ...]:
    """Return a report with further losses. It has one line for each reason and subject.

    `repeated` losses are found again at each resumption, so their counts do not add up.
    """
    lines = Counter({(each.reason, each.subject): each.count for each in known})
    subjects = Counter(reason for reason, _ in lines)
    more: Counter[tuple[str, str]] = Counter()
    for each in new:
        key = each.reason, printable(each.subject)
        if key not in lines and key not in more:
            subjects[each.reason] += 1
            if subjects[each.reason] > MOST_SUBJECTS:
                key = each.reason, ""
        more[key] += each.count
    merged = lines | more if repeated else lines + more
    return tuple(Loss(reason=r, subject=s, count=count) for (r, s), count in merged.items())


def report_of(run: Import) -> tuple[Loss, ...]:
    """Return all that a started import has left out, also for reasons that only its check saw."""
    if run.started_at_ms is None or run.checked is None:
        return ()
    losses, same = run.losses, _MET_AS[_NOT_SAVED]
    causes = {each.reason for each in run.checked.losses if _MET_AS.get(each.reason) == same}
    if causes == {_NOT_SAVED}:
        losses = [replace(e, reason=_NOT_SAVED) if e.reason == same else e for e in losses]
    met = {each.reason for each in losses}
    # With several causes, the import cannot tell them apart. The check's line keeps the advice.
    met |= {reason for reason, other in _MET_AS.items() if other in met and reason != _NOT_SAVED}
    foreseen = (each for each in run.checked.losses if each.reason not in met)
    return tuple(sorted((*losses, *foreseen), key=lambda each: each.reason))


def printable(text: str) -> str:
    """Return a foreign name in a form that every database stores."""
    return text[:SUBJECT_CHARACTERS].replace("\0", "").encode(errors="replace").decode()
