"""The web client has a control for each plain setting, and words for what the server reports."""

import json
import re

import pytest

from hearth.actions.guilds import channels, guilds, roles
from hearth.actions.threads import update as threads
from hearth.core.guilds.channels import CHANNEL_SETTINGS
from hearth.core.guilds.models import GUILD_SETTINGS
from hearth.core.messages.models import USER_MESSAGE_TYPES, MessageType
from tests.support.client_exceptions import FIELD_SOURCES
from tests.support.paths import ROOT
from tests.support.setting_effects import SETTINGS

SOURCES = ROOT / "hearth/web/src"


def has_control(name: str, source: str) -> bool:
    """Return whether a form both reads a setting and writes it as an object's key."""
    return all(
        re.search(pattern, source) for pattern in (rf"\.{name}\b", rf"[{{,]\s*{name}\s*[:,}}]")
    )


def test_a_bare_word_is_no_control() -> None:
    assert has_control("quiet", "on={channel.quiet} save({ quiet: on })")
    for source in ('kind="quiet"', "attempt(work, { quiet: true })", "label={text.quiet}"):
        assert not has_control("quiet", source), source


@pytest.mark.parametrize(
    ("operation", "settings", "action", "form"),
    [
        (
            "update_channel",
            CHANNEL_SETTINGS,
            "changeChannel",
            "parts/guilds/channels/EditChannel.tsx",
        ),
        ("update_guild", GUILD_SETTINGS, "changeGuild", "views/guilds/MoreSettings.tsx"),
    ],
    ids=["channel", "guild"],
)
def test_each_setting_has_a_control(operation, settings, action: str, form: str) -> None:
    forms = [text for path in SOURCES.rglob("*.tsx") if f"{action}(" in (text := path.read_text())]
    # A part of a form can leave the request to the form.
    parts = [file for file, operations in FIELD_SOURCES.items() if operation in operations.split()]
    forms += [(SOURCES / file).read_text() for file in parts]
    inert = " ".join((SETTINGS[operation].inert or {}).values()).split()
    missing = [
        name
        for name in (setting.name for setting in settings)
        if name not in inert and not any(has_control(name, source) for source in forms)
    ]
    assert not missing, (
        f"The web client has no control for {missing}. Add an input to hearth/web/src/{form} that"
        f" shows the saved value and passes the new one to {action}. If the setting does nothing,"
        " list it as inert in tests/support/setting_effects.py."
    )


def test_each_audited_field_has_a_label() -> None:
    catalog = json.loads((SOURCES / "i18n/languages/en.json").read_text())
    words = (SOURCES / "parts/moderation/auditWords.ts").read_text()
    [hidden] = map(json.loads, re.findall(r"const SILENT = new Set\((.*)\);", words))
    missing = [
        name
        for module in (channels, guilds, roles, threads)
        for name in module.AUDITED_FIELDS
        if name not in hidden and f"audit.fields.{name}" not in catalog
    ]
    assert not missing, (
        f"The audit log has no label for {missing}. Add one to `fields` in"
        " hearth/web/src/i18n/audit.ts, and run `make tables`."
    )


def test_each_system_message_has_a_text() -> None:
    cases = re.findall(r"case (\d+):", (SOURCES / "parts/messages/systemSentence.ts").read_text())
    known = {*map(int, cases), *USER_MESSAGE_TYPES, MessageType.AUTO_MODERATION_ACTION}  # A card.
    known |= {kind for kind in MessageType if kind >= 1000}  # They appear as ordinary messages.
    missing = [kind for kind in MessageType if kind not in known]
    assert not missing, (
        f"The web client has no text for {missing}. In hearth/web/src/parts/messages/, add a case"
        " to systemSentence.ts and an icon to system.ts."
    )
