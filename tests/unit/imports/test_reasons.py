"""The client can translate each reason of an import."""

import json

from hearth.core.imports.reasons import REASONS
from tests.support.paths import ROOT

I18N = ROOT / "hearth/web/src/i18n"


def test_each_reason_has_its_key_in_the_client_and_a_german_text() -> None:
    keys = (I18N / "importReasons.ts").read_text().split("`")[1].split()
    german = json.loads((I18N / "languages/de.json").read_text())["importReasons"]
    assert sorted(keys) == sorted(REASONS)
    assert {key for key, text in german.items() if text} == set(REASONS)
