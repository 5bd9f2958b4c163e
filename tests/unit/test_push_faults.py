"""Short names of the reasons why a device got no notification."""

import re

from hearth.core.push_faults import FAULTS, fault_name
from tests.support.paths import ROOT


def test_each_sentence_has_a_name_and_a_text_in_the_client() -> None:
    for name, text in FAULTS.items():
        assert fault_name(text.format(detail="status 400")) == name
    assert fault_name("Something else.") is None
    assert fault_name(None) is None
    client = (ROOT / "hearth/web/src/i18n/pushFaults.ts").read_text("utf-8")
    assert re.findall(r"^  (\w+): \"", client, re.MULTILINE) == [*FAULTS]
