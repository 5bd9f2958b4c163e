"""Slack's texts become the Markdown whose reading `web/src/core/webhooks/slack.test.ts` checks."""

import json
from typing import Any

import msgspec
import pytest

from hearth.core.webhooks.slack_text import SlackPart
from hearth.store.imports.slack.markup import SlackExportMarkup
from tests.support.paths import ROOT

VECTORS = ROOT / "hearth/web/tests/vectors/slack.json"


@pytest.mark.parametrize("vector", json.loads(VECTORS.read_bytes()))
def test_a_text_reads_as_on_slack(vector: dict[str, Any]) -> None:
    markup, text = (
        SlackExportMarkup({}.get, {}),
        msgspec.convert(vector["slack"], str | list[SlackPart]),
    )
    converted = (
        markup.convert_mrkdwn(text) if isinstance(text, str) else markup.convert_rich_text(text)
    )
    assert converted == vector["markdown"]
