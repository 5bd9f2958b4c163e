"""Requests of senders for Slack and of GitHub become valid messages."""

from typing import Any

import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hearth.core.messages.embeds import Embed
from hearth.core.serialization import decode, encode
from hearth.core.webhooks.github import EMBED_BUILDERS, GithubDelivery, from_github
from hearth.core.webhooks.models import WebhookExecute
from hearth.core.webhooks.slack import SlackMessage, from_slack
from tests.support.samples.github import (
    REPOSITORY_URL,
    SHA,
    SUPPORTED_EVENTS,
    commit,
    delivery,
    topic,
)

URL = "https://a.example/x?y=1"


def valid(message: WebhookExecute) -> WebhookExecute:
    """Return a message after the checks that a request to execute_webhook gets."""
    return decode(WebhookExecute, encode(message))


def slack(**body: Any) -> Any:
    return msgspec.to_builtins(valid(from_slack(decode(SlackMessage, encode(body)))))


def github(event: str, body: dict[str, Any]) -> Embed | None:
    message = from_github(event, decode(GithubDelivery, encode(body)))
    if message is None:
        return None
    assert not message.content
    (embed,) = valid(message).embeds or ()
    return embed


@pytest.mark.parametrize(
    ("sent", "shown"),
    [
        ("*bold* _italic_ ~gone~", "**bold** _italic_ ~~gone~~"),
        ("2*3*4 and **bold**", r"2\*3\*4 and **bold**"),
        (f"# Up\n- [a_]({URL}) ||b|| <t:1:R>",) * 2,
        ("`*code*` ```a &lt; *b*```", "`*code*` ```a < *b*```"),
        (f"<{URL}&amp;z=2>", f"{URL}&z=2"),
        (f"*<{URL}|[1] more>*", f"**[\\[1\\] more](<{URL}>)**"),
        ("https://a.example/~a~/*b*", "https://a.example/~a~/*b*"),
        ("<javascript:alert(1)|here> <mailto:a@b.example|Ann>", "here [Ann](<mailto:a@b.example>)"),
        ("<@U01|ann> <#C01|kiln> <@1001> &lt;@1001&gt;", "@ann #kiln <@1001> <\u200b@1001>"),
        ("<!date^1700000000^{date}|then> &amp;lt;", "<t:1700000000:D> &lt;"),
    ],
)
def test_slacks_markup_becomes_markdown(sent: str, shown: str) -> None:
    assert slack(text=sent)["content"] == shown


def test_only_slacks_own_marks_ask_for_everybody() -> None:
    def parse(**body: Any) -> list[str]:
        return slack(**body)["allowed_mentions"]["parse"]

    assert slack(text="<!channel> <!here|here>")["content"] == "@everyone @here"
    assert parse(text="<!channel>") == ["users", "everyone"]
    assert parse(text="@everyone", attachments=[{"text": "<!channel>"}]) == ["users"]


def test_an_attachment_becomes_an_embed() -> None:
    fields = [{"title": "Host", "value": 7, "short": True}, {"name": "Disk", "value": ""}]
    attachment = {"pretext": "Alert", "title": f"<{URL}|Down>", "title_link": URL, "color": "#f00",
                  "text": "*Now*", "ts": "1700000000.5", "footer": "Watch", "fields": fields,
                  "image_url": "", "thumb_url": "no address", "fallback": "unused"}  # fmt: skip
    shown = slack(text="Hi", username=" Big\nBrother ", attachments=[attachment, {"color": "good"}])
    assert (shown["content"], shown["username"]) == ("Hi\nAlert", "Big Brother")
    (embed,) = shown["embeds"]
    assert (embed["title"], embed["url"], embed["description"]) == ("Down", URL, "**Now**")
    assert (embed["color"], embed["timestamp"][:19]) == (0xFF0000, "2023-11-14T22:13:20")
    assert [tuple(field.values()) for field in embed["fields"]] == [
        ("Host", "7", True),
        ("Disk", "\u200b", None),
    ]
    assert (embed["image"], embed["thumbnail"]) == (None, None)
    assert slack(attachments=[{"fallback": "Only this"}])["embeds"][0]["description"] == "Only this"


def test_blocks_replace_the_text() -> None:
    def plain(text: str) -> dict[str, str]:
        return {"type": "plain_text", "text": text}

    buttons = [{"type": "button", "text": plain("Open"), "url": URL}, {"text": plain("Dead")}]
    rich = [{"type": "text", "text": "See "}, {"type": "link", "url": URL}]
    blocks = [
        {"type": "header", "text": plain("Build")},
        {"type": "section", "text": plain("*Done*"), "fields": [plain("a"), plain("b")]},
        {"type": "divider"},
        {"type": "actions", "elements": buttons},
        {"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": rich}]},
        {"type": "context", "elements": [plain("x"), {"type": "image"}, plain("y")]},
    ]
    assert slack(text="unused", blocks=blocks)["content"].splitlines() == [
        "### Build", r"\*Done\*", "a", "b", f"[Open](<{URL}>)", f"See {URL}", "-# x · y",
    ]  # fmt: skip


_TEXTS = st.text("ab *~`<>|!@&\n\x00", max_size=12) | st.sampled_from(["x" * 9000, URL, " ", "nan"])
_NAMES = (
    "pretext",
    "title",
    "title_link",
    "text",
    "author_name",
    "author_icon",
    "footer",
    "ts",
    "color",
)
_FIELDS = st.lists(st.fixed_dictionaries({"title": _TEXTS, "value": _TEXTS}), max_size=3)
_ATTACHMENTS = st.fixed_dictionaries(
    {}, optional={**dict.fromkeys(_NAMES, _TEXTS), "fields": _FIELDS}
)


@settings(max_examples=40, derandomize=True, deadline=None)
@given(_TEXTS, _TEXTS, st.lists(_ATTACHMENTS, max_size=3), st.sampled_from([1, 12]))
def test_every_request_for_slack_fits_a_message(
    text: str, name: str, attachments: list[Any], times: int
) -> None:
    assert len(slack(text=text, username=name, attachments=attachments * times)["content"]) <= 2000


def test_each_event_has_a_delivery() -> None:
    assert EMBED_BUILDERS.keys() == SUPPORTED_EVENTS.keys()


@pytest.mark.parametrize("event", SUPPORTED_EVENTS)
def test_a_delivery_becomes_an_embed(event: str) -> None:
    body, title = SUPPORTED_EVENTS[event]
    embed = github(event, body)
    assert embed is not None
    assert embed.title == f"[ann/kiln] {title}"
    assert (embed.url or "").startswith("https://forge.example/")
    assert embed.author is not None
    assert embed.author.name == "ann"
    github(event, {"action": body.get("action")})  # Missing parts cause no error.


@pytest.mark.parametrize(
    ("event", "body"),
    [
        ("ping", {"zen": "Keep it simple.", "hook_id": 1}),
        ("deployment_review", delivery("approved", comment="Go")),
        ("issues", delivery("labeled", issue=topic("issues"))),
        ("issue_comment", SUPPORTED_EVENTS["issue_comment"][0] | {"action": "edited"}),
        ("check_run", SUPPORTED_EVENTS["check_run"][0] | {"action": "created"}),
        ("push", delivery(ref="refs/heads/old", deleted=True, commits=[], head_commit=None)),
        ("push", delivery(ref="refs/tags/v1", commits=[commit()])),
    ],
)
def test_other_deliveries_show_nothing(event: str, body: dict[str, Any]) -> None:
    assert github(event, body) is None


def test_a_push_lists_its_first_commits_as_plain_text() -> None:
    commits = [commit("Fix [a](https://b.example) *now*")] * 8
    embed = github("push", delivery(ref="refs/heads/a/b", forced=True, commits=commits))
    assert embed is not None
    lines = (embed.description or "").splitlines()
    assert embed.title == "[ann/kiln] Force push to a/b"
    subject = r"Fix \[a\](https://b.example) \*now\*"
    assert lines == [f"[`6113728`]({REPOSITORY_URL}/commit/{SHA}) {subject} (ann)"] * 5 + [
        "and 3 more"
    ]


def test_long_texts_are_cut_and_hidden_notes_are_left_out() -> None:
    issue = topic("issues", title="t" * 300, body=f"<!-- template -->\r\n{'b' * 70_000}")
    embed = github("issues", delivery("opened", issue=issue))
    assert embed is not None
    assert (len(embed.title or ""), embed.description) == (256, f"{'b' * 499}…")


def test_slack_keeps_emoji_buttons_tables_and_videos() -> None:
    url = "https://example.org/a"
    rich = {"type": "rich_text_section", "elements": [{"type": "text", "text": "9"}]}
    row = [{"type": "raw_text", "text": "CPU"}, {"type": "rich_text", "elements": [rich]}]
    blocks = [
        {"type": "section", "text": {"type": "mrkdwn", "text": ":x: `:x:` fe:ab:01"}},
        {"type": "markdown", "text": "*italic*"},
        {"type": "table", "rows": [row]},
        {"type": "video", "title": {"type": "plain_text", "text": "Demo"}, "video_url": url},
    ]
    actions = [{"type": "button", "text": "Open", "url": url}, {"type": "button", "text": "Ack"}]
    created = slack(blocks=blocks, attachments=[{"title": ":x: Down", "actions": actions}])
    assert created["content"] == f"❌ `:x:` fe:ab:01\n*italic*\nCPU | 9\n[Demo](<{url}>)"
    (embed,) = created["embeds"]
    assert (embed["title"], embed["description"]) == ("❌ Down", f"[Open](<{url}>)")
