"""Extracts the English messages that the API sends to people. The client translates them.

Every sentence in the request-handling code counts, so nobody has to remember to mark one.
"""

import ast
import re
from collections.abc import Iterable, Iterator
from difflib import get_close_matches

from hearth.core.errors import ERRORS
from hearth.core.i18n.catalogs import Catalog, Entry, plural_form
from hearth.core.messages.announcements import DELETED_TEXT
from hearth.core.messages.erasure.models import DELETED_NAME
from tests.support.paths import ROOT

SOURCES = (
    "actions/**/*.py", "core/**/*.py", "runtime/**/*.py", "store/images/*.py", "store/feeds.py",
    "net/rest/api.py", "net/rest/bodies.py",
)  # fmt: skip

EXCLUDED = (
    # These have catalog entries of their own.
    "core/i18n/", "core/imports/reasons.py", "core/notifications/push/errors.py",
    "core/permissions.py",
    # A stored audit log reason.
    "core/moderation/undo/models.py",
    # The content of bridged messages, which is the same for every reader.
    "actions/imports/bridge/conversion.py", "actions/imports/bridge/drafts.py",
    "actions/imports/bridge/announcement.py", "actions/imports/bridge/worker.py",
    "core/imports/bridge/",
    # Only operators read these.
    "actions/console/", "actions/operator/", "core/operator/",
    "runtime/maintenance.py", "actions/imports/export_writer.py", "actions/imports/tasks.py",
    "actions/messages/previews/", "actions/users/voice_check.py", "core/backups/",
    "core/messages/previews/", "core/moderation/retention/models.py",
    # Only programs make these requests.
    "actions/bots/commands/registration.py", "actions/bots/interactions/callbacks.py",
    "actions/bots/interactions/timeouts.py", "actions/oauth/clients.py", "actions/oauth/tokens.py",
    "core/bots/commands/forms.py", "core/bots/components/messages.py",
    "core/bots/components/serialization.py", "core/bots/components/validation.py",
    "core/serialization.py", "core/unsupported_params.py", "core/webhooks/",
    "actions/bots/request_log.py",
)  # fmt: skip

_SENTENCE = re.compile(r"[A-Z][A-Za-z-]*,? .*\b[a-z]{2}.*|\S+ .*\b[a-z]{2,} .*\.")
_INTERNAL_CALL = re.compile(r"_?log(ger)?\.\w+|ErrorSpec|Meta|(Assertion|Runtime|Type|Value)Error")
_LIMIT_SUFFIX = re.compile(r" \((\d+|\{\w+\})\)$")
"""As in "Maximum number of reactions reached (20)". The client appends it to the translation."""

_COUNT = re.compile(r"\{max_\w+\}(?= (or fewer )?(\w+ )?\w+s\b)")


def find_messages(client: Catalog) -> list[str]:
    """Return all messages, except for the codes and length limits that the client words itself."""
    found = [error.text for error in ERRORS.values() if f"refusals.code.{error.code}" not in client]
    found += [DELETED_NAME, DELETED_TEXT]
    package = ROOT / "hearth"
    for path in (path for pattern in SOURCES for path in package.glob(pattern)):
        if not path.relative_to(package).as_posix().startswith(EXCLUDED):
            found += find_sentences(ast.parse(path.read_bytes()))
    by_pattern: dict[str, str] = {}
    for text in sorted(_COUNT.sub("{count}", _LIMIT_SUFFIX.sub("", text), 1) for text in found):
        by_pattern.setdefault(re.sub(r"\{\w+\}", "{}", text), text)
    return [text for text in by_pattern.values() if not text.endswith(" in length.")]


def find_sentences(node: ast.AST) -> Iterator[str]:
    """Yield the sentences in code, except for docstrings, logs and internal errors."""
    match node:
        case ast.Expr(value=ast.Constant()) | ast.Assert():
            pass
        case ast.Call(func=callee) if _INTERNAL_CALL.fullmatch(ast.unparse(callee)):
            pass
        case ast.Constant(value=str(text)):
            yield from filter(_SENTENCE.fullmatch, [text])
        case ast.JoinedStr():
            yield from filter(_SENTENCE.fullmatch, [_to_template(node)])
            for part in node.values:
                if isinstance(part, ast.FormattedValue):
                    yield from find_sentences(part.value)
        case _:
            for child in ast.iter_child_nodes(node):
                yield from find_sentences(child)


def assign_keys(messages: Iterable[str], previous: Catalog) -> Catalog:
    """Name messages after their first words. A reworded one keeps its key and translations."""
    entries = {text: _to_entry(text) for text in messages}
    keys = {plural_form(old, "other"): key for key, old in previous.items() if key[:4] == "api."}
    for text in [text for text in entries if text not in keys]:
        if similar := get_close_matches(text, keys.keys() - entries.keys(), 1, 0.8):
            keys[text] = keys.pop(similar[0])
            continue
        key = stem = "api." + "_".join(re.findall(r"\w+", text.lower())[:6])
        number = 1
        while key in keys.values():
            key = f"{stem}_{(number := number + 1)}"
        keys[text] = key
    return {keys[text]: entries[text] for text in sorted(entries, key=keys.__getitem__)}


def _to_entry(text: str) -> Entry:
    return {"one": text, "other": text} if "{count}" in text else text


def _to_template(node: ast.JoinedStr) -> str:
    """Return an f-string with a distinct name in place of each expression."""
    template = ""
    for part in node.values:
        if isinstance(part, ast.FormattedValue):
            match = re.match(r"(?:\w+[.(])*_?([a-z]\w*)", ast.unparse(part.value).lower())
            name = match[1] if match else "value"
            while f"{{{name}}}" in template:
                name += "2"
            template += f"{{{name}}}"
        else:
            template += ast.literal_eval(part)
    return template
