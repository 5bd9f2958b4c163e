"""The client can translate each reason of an import."""

from hearth.core.imports.reasons import REASONS
from tests.support.paths import ROOT

I18N = ROOT / "hearth/web/src/i18n"


def test_each_reason_has_its_key_in_the_client() -> None:
    keys = (I18N / "importReasons.ts").read_text().split("`")[1].split()
    assert sorted(keys) == sorted(REASONS)
