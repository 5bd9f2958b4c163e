"""GitHub's markup appears on a card as its readers see it."""

import pytest

from hearth.core.messages.embeds import MAX_DESCRIPTION_LENGTH
from hearth.core.webhooks.github_markup import convert_body, convert_title

PAGE = "https://github.com/ann/kiln/pull/1"


@pytest.mark.parametrize(
    ("written", "shown"),
    [
        ("## Why\r\n\r\n__Bold__, *it*, ~old~\r\nnext", "**Why**\n**Bold**, _it_, ~~old~~\nnext"),
        ("<details><summary>Log</summary>\n\nHidden\n</details>\n\nAfter", "Log\nAfter"),
        ("<details open><summary>Log</summary>\n\nShown\n</details>", "Log\nShown"),
        ("![shot](https://a.example/a.png)", "[shot](<https://a.example/a.png>)"),
        ('<img width="9" src="https://a.example/a" />', "[Image](<https://a.example/a>)"),
        ("[![CI](https://a.example/b.svg)](/ann)", "[CI](<https://github.com/ann>)"),
        ("[a][1] <a href='javascript:b'>b</a>\n\n[1]: 2", f"[a](<{PAGE[:-1]}2>) b"),
        ("- [x] Test\n- [ ] Docs\n  1. One\n  2. Two", "- ☑ Test\n- ☐ Docs\n  1. One\n  2. Two"),
        ("| A | B |\n|---|---|\n| 1 | 2 |", "**A** | **B**\n1 | 2"),
        ("> [!NOTE]\n> Careful\n\n> Quote", "Note\nCareful\n> Quote"),
        ("`<b><!-- a -->`<!-- b --> <kbd>Esc</kbd>", "`<b><!-- a -->` `Esc`"),
        ("```html\n<p>\n  <!-- a -->\n```", "```\n<p>\n  <!-- a -->\n```"),
        ("a &amp; b<br>c :tada: `:tada:`", "a & b\nc 🎉 `:tada:`"),
        ("a || b || c <@1>", "a \\|\\| b \\|\\| c <\u200b@1>"),
        ("[//]: # (hidden)\n<script>a</script>\n\nText", "Text"),
    ],
)
def test_a_body(written: str, shown: str) -> None:
    assert convert_body(written, PAGE) == shown


def test_a_cut_leaves_no_markup_open() -> None:
    assert convert_body(f"```\n{'a' * 9000}\n```", PAGE) == f"```\n{'a' * 499}…\n```"
    assert convert_body(f"{'a' * 480} {PAGE}", PAGE) == f"{'a' * 480} …"
    assert convert_body(f"<!-- {'a' * 9000} -->Text", PAGE) == "Text"
    assert len(convert_body("[a](b) " * 400, PAGE)) < MAX_DESCRIPTION_LENGTH


def test_only_the_start_of_a_wide_table_is_parsed() -> None:
    table = "|" * 600 + "\n" + "|-" * 599 + "\n" + "a\n" * 800
    assert convert_body(table, PAGE).count("a") < 5


def test_a_title_formats_only_code() -> None:
    assert convert_title("Fix `a*b` in __init__") == r"Fix `a*b` in \_\_init\_\_"
