"""The links of a message that get a preview."""

import time
from timeit import timeit

import pytest

from hearth.core.messages.previews.links import MAX_PREVIEW_LINKS, find_preview_links

A, B = "https://a.example/x", "http://b.example"

TEXTS = {
    f"{A}": [A],
    f"See {A}, and {B}.": [A, B],
    f"{A} {A}": [A],
    f"({A}) “{B}”": [A, B],
    f"{A}_(film)": [f"{A}_(film)"],
    f"{A}?a=1&b=%20#c": [f"{A}?a=1&b=%20#c"],
    "https://例え.jp/テスト。次": ["https://例え.jp/テスト"],
    "HTTPS://A.example": ["HTTPS://A.example"],
    f"{A}؟ {B}…": [A, B],
    # No preview.
    f"<{A}> {B}": [B],
    f"`{A}` ``a`{A}`` {B}": [B],
    f"```{A}``` {B}": [B],
    f"```py\n{A}\n``` {B}": [B],
    f"[text](<{A}>) {B}": [B],
    f"\\{A}": [],
    f"x{A}": [],
    "https:// http://": [],
    "ftp://a.example mailto:a@b.example": [],
    # Marks around links.
    f"[text]({A})text": [A],
    f"[{B}]({A}_(film))": [f"{A}_(film)"],
    f"||{A}||": [A],
    f"||a {A}||b": [A],
    f"**{A}** *{B}* __{A}/1__ ~~{B}/2~~ _{A}/3_": [A, B, f"{A}/1", f"{B}/2", f"{A}/3"],
    f"`open {A}": [A],
    f"> {A}\n# {B}": [A, B],
    f"|a|b|c|\n|-|-|-|\n|{A}|{B}|c|": [A, B],
    f"> |a|b|\n> |-|-|\n> | ||{A}|| |c|": [A],
    f"{A}|b": [f"{A}|b"],
}


@pytest.mark.parametrize("text", TEXTS)
def test_links_get_previews_as_on_discord(text: str):
    assert find_preview_links(text) == TEXTS[text]


def test_the_number_of_previews_has_a_limit():
    assert len(find_preview_links(" ".join(f"{A}{i}" for i in range(50)))) == MAX_PREVIEW_LINKS


@pytest.mark.parametrize(
    "piece", ["[", "`", "``` `", "[a](http://(", "<http://", "http://a)", "||"]
)
def test_hostile_messages_are_read_quickly(piece: str):
    text = (piece * 2000)[:2000]
    # timeit pauses the garbage collector, whose work depends on the earlier tests.
    assert timeit(lambda: find_preview_links(text), timer=time.thread_time, number=1) < 0.1
