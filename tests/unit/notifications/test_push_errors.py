"""Short names of the reasons why a device got no notification."""

import re

from hearth.core.notifications.push.errors import DELIVERY_ERRORS, delivery_error_name
from tests.support.paths import ROOT


def test_each_sentence_has_a_name_and_a_text_in_the_client() -> None:
    for name, text in DELIVERY_ERRORS.items():
        assert delivery_error_name(text.format(detail="status 400")) == name
    assert delivery_error_name("Something else.") is None
    assert delivery_error_name(None) is None
    client = (ROOT / "hearth/web/src/i18n/pushFaults.ts").read_text("utf-8")
    assert re.findall(r"^  (\w+): \"", client, re.MULTILINE) == [*DELIVERY_ERRORS]
