"""The bridge's names, texts and pace."""

import random

import msgspec
import pytest

from hearth.actions.imports.bridge.conversion import _keep_files
from hearth.core.imports.bridge.budget import BURST, POSTS_PER_MINUTE, SPACING_S, PostBudget
from hearth.core.imports.bridge.payloads import (
    CombinedPart,
    fit_together,
    format_combined,
    format_content,
    format_name,
    select_embeds,
    select_files,
    translate_text,
)
from hearth.core.imports.foreign import ForeignAttachment, ForeignMessage, ForeignUser
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message


def message(text="", **fields):
    return Message(id=1, channel_id=1, author_id=1, type=0, content=text, **fields)


@pytest.mark.parametrize(
    ("name", "username", "expected"),
    [
        ("DISCORD fan", "clyde", "D·ISCORD fan (c·lyde) · Hearth"),
        ("Ann (ann)\u202e", "eve", "Ann ann (eve) · Hearth"),
        ("Ann \uff08ann\uff09", None, "Ann ann [webhook] · Hearth"),
        ("```@", "everyone", "(everyone) · Hearth"),
        ("😀" * 40, "a" * 32, f"{'😀' * 18} ({'a' * 32}) · Hearth"),
    ],
)
def test_a_name_is_valid_and_shows_its_owner(name, username, expected):
    assert format_name(name, username) == expected


@pytest.mark.parametrize("mark", ["", "||", "```"])
@pytest.mark.parametrize("letter", ["a", "😀"])
def test_a_long_text_is_cut_and_linked(mark, letter):
    text = f"{mark}{letter * 2001}{mark}"
    content = format_content(message(text), text, [], [], "url")
    assert len(content.encode("utf-16-le")) <= 4000
    assert content.endswith(f"…{mark}\n-# Full message on Hearth: <url>")
    assert format_content(message(), "a" * 2000, [], [], "url") == "a" * 2000


@pytest.mark.parametrize("code", ["`||`", "```\n||\n```", r"\||", "`a" + "||b" * 700 + "`"])
def test_bars_in_code_do_not_leave_a_spoiler_open(code):
    text = f"||secret {code} {'a' * 2000}||"
    assert "…||\n-# Full message" in format_content(message(text), text, [], [], "url")


def test_files_have_a_limit_each_and_one_together():
    sizes = (20 << 20) + 1, 20 << 20, 6_000_000, 5_000_000, 30_000
    files = tuple(Attachment(id=size, filename="a", size=size, blob=b"") for size in sizes)
    assert select_files(message(attachments=files)) == [files[1], files[3]]


def test_an_embed_crosses_whole_or_gets_a_link():
    shown = {"author": {"name": "CI", "url": "https://ci.test"}, "footer": {"text": "stable"}}
    shown |= {"image": {"url": "https://ci.test/a.png"}, "timestamp": "2027-01-01T00:00:00Z"}
    stored = shown | {"type": "rich", "thumbnail": {"url": "attachment://1"}}
    stored["image"] = shown["image"] | {"proxy_url": "attachment://2"}
    post = message(embeds=msgspec.json.encode([stored, {"type": "link", "title": "Preview"}]))
    assert select_embeds(post) == [shown]
    assert format_content(post, "", [], [shown], "url") == ""
    assert format_content(post, "hi", [], [], "url") == "hi\n-# Full message on Hearth: <url>"


@pytest.mark.parametrize("newline", ["\n", "\r", "\u2028"])
def test_no_text_in_a_combined_post_can_imitate_an_author(newline):
    forged = CombinedPart(format_name("*Eve*", "eve"), f"hi{newline}**Ann (ann)**", "url")
    content = format_combined([forged, CombinedPart(format_name("Ann", "ann"), "what?", "url")])
    authors = [line.replace("\\", "") for line in content.splitlines() if line[0] != ">"]
    assert authors == ["***Eve* (eve)**", "**Ann (ann)**"]


def test_an_edit_that_outgrows_a_combined_post_becomes_a_link():
    parts = [CombinedPart("Ann", text, f"url{len(text)}") for text in ("a", "b" * 1990, "ccc")]
    assert (fit_together(parts), fit_together(parts[:1] * 10)) == (False, True)
    assert not fit_together(parts[:1] * 11)
    texts = format_combined(parts).splitlines()[1::2]
    assert texts == ["> a", "> -# Message on Hearth: <url1990>", "> ccc"]


@pytest.mark.parametrize("seed", range(20))
def test_posts_keep_within_the_limit_and_never_wait_long(seed):
    rng, budget, now, times = random.Random(seed), PostBudget(), 0.0, []
    assert budget.spare(now) == BURST
    for _ in range(300):
        now += rng.choice([0, 0, 0, 0, 1, rng.uniform(0, 9 * (seed % 2))])
        wait_s = budget.wait_s(now)
        assert wait_s <= SPACING_S + 1e-6
        assert wait_s < 1e-6 or not budget.spare(now)
        now += wait_s + 1e-6
        assert budget.spare(now)
        budget.record(now)
        times.append(now)
    spans = [late - early for early, late in zip(times, times[POSTS_PER_MINUTE:], strict=False)]
    assert 60 < min(spans) < 70


def test_only_known_users_and_emojis_keep_their_markup():
    text = translate_text(
        message("<@1> <@!2> <:old:3> <a:new:4>"), {"<@1>": "<@9>", "<@2>": "@Bo"}, {3}
    )
    assert text == "<@9> @Bo <:old:3> :new:"


@pytest.mark.parametrize("code", ["`<@1>`", "``a ` <@1>``", "```\n<@1> <:a:4>\n```", r"\<@1>"])
def test_code_crosses_unchanged(code):
    assert translate_text(message(f"{code} <@1>"), {"<@1>": "@Bo"}, ()) == f"{code} @Bo"


def test_a_file_that_survives_a_failed_download_is_not_named_as_missing():
    stored = Attachment(id=5, filename="a.png", size=1, blob=b"a")
    files = [ForeignAttachment(id=5, filename="a.png"), ForeignAttachment(id=6, filename="b.png")]
    edit = ForeignMessage(id=1, author=ForeignUser(id=1), attachments=files)
    after = _keep_files(message(attachments=(stored,)), message("new\n[a.png]\n[b.png]"), edit)
    assert (after.content, after.attachments) == ("new\n[b.png]", (stored,))
