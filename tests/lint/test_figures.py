"""Statements about speed or size come from the benchmarks, or are listed in `figures.toml`."""

import re
import tomllib
from pathlib import Path

import pytest

from perf.support.harness import load_results
from perf.support.report import FIGURE, MANUAL, find_cpus
from tests.support.paths import ROOT

LISTED = tomllib.loads(Path(__file__).with_name("figures.toml").read_text("utf-8"))

NUMBER = (
    r"\b(?:\d[\d,.]*|an?|one|two|three|four|five|six|seven|eight|nine|ten|twelve|\w+teen"
    r"|(?:twen|thir|for|fif|six|seven|eigh|nine)ty|(?:hundred|thousand|million)(?:s of)?|few)"
)
SIZE = rf"{NUMBER} ?(?:[kmgt]i?b|(?:kilo|mega|giga|tera)?bytes|[kmg]bit|cores)\b"
TIME = rf"{NUMBER} (?:to \d+ )?(?:[nµm]?s|(?:milli|micro)?seconds?|minutes?|hours?)\b"
RATE = rf"{NUMBER} (?!times)\w+(?:/s| per second| a second)\b"
RESOURCE = r"(?:CPU|memory|RAM|time|bandwidth|traffic|bytes|size|space|cost|latency|throughput)\b"
ALWAYS = re.compile(
    rf"""\b(?:faster|slower|fastest|quicker|cheaper|leaner|outperforms?|InspIRCd|Janus|ejabberd)\b
    | \d[ ]?[×x](?![ ]?[\d`]|\w)
    | \b(?:times|twice|half)[ ](?:as|more|less|fewer|smaller|larger)\b
    | \b(?:(?:less|more)[ ]than|about|by|to)[ ](?:half|a[ ](?:third|quarter|fifth|tenth))\b
        (?![ ]an?[ ])
    | (?:\b(?:times|twice|half|halves|doubles|a[ ](?:third|quarter|fifth|tenth)[ ]of|percent)|%)
        [ ](?:of[ ])?(?:the[ ]|its[ ])?{RESOURCE}
    | (?:%|percent)[ ](?:less|more|fewer|smaller|larger)\b
    | \b(?:less|more)[ ]{RESOURCE}[ ]than\b
    | \b(?:only|within|takes?|(?<!are[ ])(?<!time[ ])in)[ ](?:milli|micro)seconds""",
    re.IGNORECASE | re.VERBOSE,
)
COST = re.compile(
    r"\b(?:takes?|costs?|uses|needs|adds|saves|allow|(?<!after )about|roughly|around|under"
    r"|less than|p\d\d|(?:starts|loads|opens|arrives|responds|finishes|ready) (?:in|within))"
    rf" (?:(?:only|just|of|is|half|up to|at most) )?(?:{SIZE}|{TIME}|{RATE})"
    rf"|\b(?:handles|serves|supports|delivers|enough for|scales to) (?:[\w,]+ ){{0,3}}"
    rf"(?:{RATE}|{NUMBER} (?:users|members|accounts|sessions|connections|people))",
    re.IGNORECASE,
)
QUANTITY = re.compile(rf"{SIZE}|{RATE}|\d [nµm]s\b", re.IGNORECASE)
LIMIT = re.compile(
    r"\b(?:up to|at most|at least|limit\w*|caps?|maximum|over|above|beyond|more than|or more"
    r"|exceeds?|default|allows|may send|every [\d.]+|after [\d.]+|code \d+)\b",
    re.IGNORECASE,
)


def find_claims(page: str) -> list[str]:
    """Return the sentences and table rows that compare, state a cost, or give a bare quantity."""
    page = re.sub(r"```.*?```|(?<=\])\([^)]*\)|\*\*", "", FIGURE.sub("…", page), flags=re.DOTALL)
    blocks = (" ".join(block.split()) for block in re.split(r"\n\n|\n(?= *[-|] )", page))
    sentences = (sentence for block in blocks for sentence in re.split(r"(?<=\.) ", block))
    return [
        text
        for text in sentences
        if ALWAYS.search(text)
        or COST.search(text)
        or (QUANTITY.search(text) and not LIMIT.search(text))
    ]


def test_every_claim_is_generated_or_listed() -> None:
    unlisted: list[str] = []
    for path in MANUAL:
        name, page = str(path.relative_to(ROOT)), path.read_text("utf-8")
        # Only the listed words are exempt, so the rest of their sentence is still checked.
        for words in (words for group in LISTED.values() for words in group.get(name, ())):
            page = re.sub(r"\s+".join(map(re.escape, words.split())), "…", page)
        unlisted += (f"{name}: {claim}" for claim in find_claims(page))
    assert not unlisted, "\n".join(["see 'Quoting a figure' in perf/README.md", *unlisted])


def test_listed_statements_still_exist() -> None:
    for group in LISTED.values():
        for name, statements in group.items():
            page = " ".join((ROOT / name).read_text("utf-8").split())
            assert [words for words in statements if words not in page] == [], name


def test_checked_statements_agree_with_the_results() -> None:
    results = load_results()
    for statements in LISTED["checked"].values():
        for words, (key, low, high) in statements.items():
            assert low <= float(re.split("[ ;]", results[key]["result"])[0]) <= high, words


def test_a_page_that_mixes_cpus_names_them() -> None:
    results = load_results()
    pages = {path: path.read_text("utf-8") for path in MANUAL}
    mixed = [path for path, page in pages.items() if len(find_cpus(page, results)) > 1]
    assert [path for path in mixed if "cpus" not in FIGURE.findall(pages[path])] == []


def test_no_inline_figure_starts_a_line() -> None:
    """Markdown would treat the whole line as HTML."""
    pattern = re.compile(r"^[ -]*<!-- figure \S+ -->.", re.MULTILINE)
    assert [path for path in MANUAL if pattern.search(path.read_text("utf-8"))] == []


@pytest.mark.parametrize(
    "text",
    [
        "A call takes less than\nhalf of that.",
        "It needs a third of the memory.",
        "It delivers thirteen times as many messages.",
        "Search is twice as fast.",
        "Throughput is 1.5× that of IRC.",
        "Pages are 40% smaller.",
        "An idle server uses at most **72 MB**.",
        "| A session | 4 KiB |",
        "A worker fits in fifteen megabytes.",
        "The server starts in two seconds.",
        "One core handles up to 5,000 messages per second.",
        "One process is enough for about 100,000 accounts.",
        "It uses <!-- figure rss -->72 MB<!-- /figure -->, plus 4 KiB per session.",
    ],
)
def test_claims_are_found(text: str) -> None:
    assert len(find_claims(text)) == 1


@pytest.mark.parametrize(
    "text",
    [
        "It uses <!-- figure rss -->72 MB<!-- /figure -->.",
        "Upload files of up to 100 MB.",
        "Respond within 3 seconds.",
        "Thumbnails have 800 × 800 pixels.",
    ],
)
def test_figures_and_limits_are_not_claims(text: str) -> None:
    assert find_claims(text) == []
