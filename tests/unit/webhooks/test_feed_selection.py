"""Every new entry of a feed is posted once, and no old one."""

from collections.abc import Sequence
from dataclasses import dataclass
from random import Random

import pytest
from msgspec.structs import replace

from hearth.core.webhooks.feeds.identity import make_fingerprint, make_signature
from hearth.core.webhooks.feeds.models import FeedEntry
from hearth.core.webhooks.feeds.selection import (
    MAX_DOUBTFUL_ENTRIES,
    MAX_UNPROVEN_BURST,
    select_entries,
)

NOW_MS, HOUR_MS, DAY_MS = 1_800_000_000_000, 3_600_000, 86_400_000
STATUS = "https://a.example/status"


def entry(name: str, hours: float | None = 1, **changes: str) -> FeedEntry:
    """Return an entry that is `hours` old."""
    fields = {"id": name, "url": f"https://a.example/{name}", "title": name, "summary": ""}
    date_ms = None if hours is None else NOW_MS - int(hours * HOUR_MS)
    values = (fields | changes).values()
    return FeedEntry(
        fingerprint=make_fingerprint(*values, date_ms),
        signature=make_signature(*values, date_ms),
        title=name,
        published_ms=date_ms,
    )


def weeks(first: int, last: int) -> list[FeedEntry]:
    return [entry(f"week-{n}", 24 * 7 * n) for n in range(first, last + 1)]


def undated(names: str) -> list[FeedEntry]:
    return [entry(name, None) for name in names]


def in_order(entries: Sequence[FeedEntry]) -> list[FeedEntry]:
    return [replace(each, position=index) for index, each in enumerate(entries)]


def posted(*checks: Sequence[FeedEntry], down_days: int = 0, upgraded: bool = False) -> list[str]:
    """Return the names that successive checks post. An earlier release may make the first."""
    seen, succeeded_at_ms, names = b"", None, []
    for entries in checks:
        selection = select_entries(in_order(entries), seen, succeeded_at_ms, NOW_MS)
        seen = selection.seen
        if upgraded and succeeded_at_ms is None:
            seen = b"".join(each.fingerprint for each in entries)
        succeeded_at_ms = NOW_MS - down_days * DAY_MS - HOUR_MS // 4
        names += [each.title for each in selection.posts]
    return names


@pytest.mark.parametrize("hours", [2, None], ids=["dated", "undated"])
@pytest.mark.parametrize(
    "change",
    [
        {"id": "other-{}"},
        {"title": "Edited {}"},
        {"url": "https://a.example/moved/{}"},
        {"id": "", "url": "http://www.a.example/{}/?utm_source=x&fbclid=y"},
        {"id": "https://b.example/{}", "url": "https://b.example/{}"},
        {"id": "other-{}", "url": "https://b.example/new/{}"},
    ],
    ids=["id", "title", "link", "tracking", "domain", "software"],
)
def test_changed_entries_are_not_new(change: dict[str, str], hours: int | None) -> None:
    def feed(names: str, **fields: str) -> list[FeedEntry]:
        return [
            entry(n, hours and ord(n) - 96, **{key: v.format(n) for key, v in fields.items()})
            for n in names
        ]

    assert posted(feed("bcd"), feed("abcd", **change), feed("abcd")) == ["a"]


@pytest.mark.parametrize(
    "shared",
    [{"id": "1"}, {"url": "https://a.example/show"}, {"title": "Daily", "summary": "Hello"}],
    ids=["id", "link", "text"],
)
def test_a_shared_field_hides_no_entry(shared: dict[str, str]) -> None:
    a, b, c = (entry(name, hours, **shared) for name, hours in (("a", 1), ("b", 2), ("c", 3)))
    assert posted([c], [b, c], [a, b]) == ["b", "a"]
    assert posted([b], [a]) == ["a"]


def test_ids_that_count_positions() -> None:
    def feed(names: str) -> list[FeedEntry]:
        return [entry(name, None, id=str(index)) for index, name in enumerate(names)]

    assert posted(feed("bcd"), feed("abc")) == ["a"]


def test_entries_that_return_or_move_into_view_are_not_new() -> None:
    a, b, c = entry("a", 30), entry("b", 40), entry("c", 50)
    assert posted([a, b], [], [a, b], [b, c], [a, b]) == []
    assert posted([], [a, b, c]) == []


def test_a_month_of_entries_is_no_flood() -> None:
    month = [entry(str(day), 24 * day) for day in range(1, 32)]
    assert posted(month[-1:], month, month, down_days=31) == ["5", "4", "3", "2", "1"]


def test_a_restored_backup_posts_only_the_newest_entries() -> None:
    week = [entry(str(hours), hours) for hours in range(1, 7 * 24)]
    assert posted(week[-2:], week, week, week, down_days=7) == ["5", "4", "3", "2", "1"]


def test_a_burst_is_spread_over_checks() -> None:
    burst = [entry(str(hours), hours) for hours in range(1, 9)]
    assert posted(burst[-1:], burst) == list("76543")
    assert posted(burst[-1:], burst, burst, burst) == list("7654321")


@pytest.mark.parametrize("upgraded", [False, True])
@pytest.mark.parametrize("text", ["", "The disk is full."])
def test_an_event_that_happens_again_is_posted(text: str, upgraded: bool) -> None:
    first, second = (
        entry(name, hours, url=STATUS, title="Down", summary=summary)
        for name, hours, summary in (("first", 30, ""), ("second", 0, text))
    )
    up = entry("up", 29, url=STATUS)
    assert posted([up, first], [second, up], [second, up], upgraded=upgraded) == ["second"]
    assert posted([up, first], [second, up, first], upgraded=upgraded) == ["second"]
    assert posted([first], [second], upgraded=upgraded) == ["second"]


@pytest.mark.parametrize("is_dated", [True, False])
@pytest.mark.parametrize("id", ["", STATUS, "{}"], ids=["no ID", "link as ID", "own ID"])
def test_a_feed_with_one_slot_posts_each_new_text(id: str, is_dated: bool) -> None:
    def quote(name: str, hours: int) -> list[FeedEntry]:
        fields = {"id": id.format(name), "url": STATUS, "title": "Quote", "summary": name}
        return [entry(name, hours if is_dated else None, **fields)]

    checks = quote("a", 60), quote("b", 36), quote("a", 60), quote("b", 36), quote("c", 12)
    assert posted(*checks) == ["b", "c"]


def test_an_edit_with_a_new_date_is_not_new() -> None:
    assert posted([entry("a", 9, summary="Draft")], [entry("a", 0, summary="Final")]) == []
    before = entry("a", 9, id="", summary="Draft")
    after = entry("a", 0, id="", title="Better", summary="Final")
    assert posted([before, *weeks(1, 2)], [after, *weeks(1, 2)]) == []


def test_a_page_without_an_id_can_be_announced_again() -> None:
    first, second = (entry("live", hours, id="", summary=str(hours)) for hours in (400, 0))
    assert posted([*weeks(1, 2), first], weeks(1, 2), [second, *weeks(1, 2)]) == ["live"]


def test_a_story_that_is_listed_again_under_another_id_is_not_new() -> None:
    story, copy, bumped = entry("a", 3), entry("a", 3, id="a#1"), entry("a", 0, id="a#2")
    old = weeks(1, 2)
    assert posted(old, [story, copy, *old], [copy, *old], [bumped, *old]) == ["a"]


def test_a_site_that_regenerates_ids_and_dates() -> None:
    def build(names: str, hours: float) -> list[FeedEntry]:
        return [entry(name, hours, id=f"{name}{hours}") for name in names]

    assert posted(build("bcd", 2), build("bcd", 1), build("abcdefgh", 0)) == ["a"]


def test_pinned_entries_let_no_old_ones_in() -> None:
    rules = entry("rules", 24 * 900)
    assert posted([rules, *weeks(1, 2)], [rules, *weeks(1, 19)]) == []
    assert posted([*weeks(1, 2), rules], [*weeks(1, 3), rules]) == []
    assert posted([rules], [rules, *weeks(1, 19)]) == []
    assert posted(weeks(1, 3), [rules, *weeks(1, 3)]) == []


def test_a_busy_feed_that_grows_posts_nothing() -> None:
    hourly = [entry(str(hours), hours) for hours in range(1, 12)]
    assert posted(hourly[:3], hourly) == []


@pytest.mark.parametrize("upgraded", [False, True])
def test_a_backdated_entry_is_new_but_an_imported_archive_is_not(upgraded: bool) -> None:
    late = [entry(f"late-{n}", 24 * 10 + n) for n in range(MAX_DOUBTFUL_ENTRIES + 1)]
    first, *rest = weeks(1, 3)
    assert posted([first, *rest], [first, late[0], *rest], upgraded=upgraded) == ["late-0"]
    assert posted([first], [late[0], first], upgraded=upgraded) == ["late-0"]
    assert posted([first, *rest], [first, *late, *rest], upgraded=upgraded) == []


def test_an_entry_can_enter_a_ranking_at_the_bottom() -> None:
    a, b, c, d = (entry(name, hours) for name, hours in zip("abcd", (2, 9, 5, 4), strict=True))
    assert posted([a, b, c], [a, b, d]) == ["d"]


def test_an_entry_from_the_future_hides_no_other() -> None:
    event = entry("event", -24 * 60)
    assert posted([event, *weeks(1, 1)], [event, entry("a", 50), *weeks(1, 1)]) == ["a"]


def test_undated_entries_are_judged_by_position() -> None:
    assert posted(undated("bcd"), undated("abcdefgh")) == ["a"]
    assert posted(undated("bcd"), undated("bde")) == []
    assert posted(undated("bcd"), undated("abc"), undated("bcde")) == ["a"]
    assert posted(undated("abc"), undated("bcde"), undated("def")) == ["d", "e", "f"]
    assert posted(undated("z"), *[undated("abcdefgz")] * 2) == list("gfedcba")


def test_a_long_burst_without_dates_is_no_flood() -> None:
    burst = [entry(str(n), None) for n in range(MAX_UNPROVEN_BURST + 1)]
    assert posted(undated("z"), *[burst + undated("z")] * 3) == list("43210")


def test_an_upgrade_keeps_what_a_short_response_lacks() -> None:
    full = undated("abcd")
    assert posted(full, [], full[2:], undated("xabcd"), upgraded=True) == ["x"]


def test_the_fingerprint_is_that_of_earlier_releases() -> None:
    assert (
        entry("a").fingerprint.hex() == "121c7cc7440ac50940b4d312f15def7d47508a5b57e0509a07349529"
    )


@dataclass
class Article:
    number: int
    date_ms: int
    title_edits: int = 0
    text_edits: int = 0


class RandomSite:
    """A site with random habits, which knows what it has published since it was first checked."""

    def __init__(self, random: Random) -> None:
        self.random, self.wall_ms = random, NOW_MS
        self.is_dated, self.has_ids = random.random() < 0.7, random.random() < 0.8
        self.shared = random.choice(["", "", "url", "title", "id"])
        gap_ms = random.choice([2, 30, 170]) * HOUR_MS
        self.articles = [Article(-n, NOW_MS - n * gap_ms) for n in range(1, 40)]
        self.pinned = [Article(-99, NOW_MS - 900 * DAY_MS)] * random.randrange(2)
        self.length, self.id_prefix, self.host = random.randint(5, 10), 0, 0
        self.news: list[str] = []
        self.changes: list[str] = []
        self.responses: list[list[FeedEntry]] = []

    def publish(self, count: int, age_ms: int = 0) -> None:
        for _ in range(count):
            self.news.append(str(len(self.news)))
            self.articles.insert(0, Article(len(self.news) - 1, self.wall_ms - age_ms))

    def render(self) -> list[FeedEntry]:
        return [self._render(each) for each in self.pinned + self.articles[: self.length]]

    def respond(self) -> list[FeedEntry]:
        """Make one random change, and return the feed as the next check gets it."""
        random = self.random
        self.wall_ms += random.randint(1, 12) * HOUR_MS
        article = random.choice(self.articles[: self.length])
        change = random.choice([
            "publish", "publish", "backdate", "retitle", "edit", "renumber", "move", "delete",
            "grow", "truncate", "reorder", "empty", "stale",
        ])  # fmt: skip
        self.changes.append(change)
        match change:
            case "publish":
                self.publish(random.randint(1, 3), age_ms=random.randrange(HOUR_MS))
            case "backdate":
                self.publish(1, age_ms=random.randrange(5 * DAY_MS))
            case "retitle":
                article.title_edits += 1
            case "edit":
                article.text_edits += 1
            case "renumber":
                self.id_prefix += 1
            case "move":
                self.host += 1
            case "delete" if self.is_dated or self.news:
                self.articles.remove(article)
            case "grow":
                self.length += random.randint(MAX_DOUBTFUL_ENTRIES + 1, 9)
            case _:
                pass
        entries = self.render()
        self.responses.append(entries)
        return {
            "truncate": entries[:3],
            "reorder": random.sample(entries, len(entries)),
            "empty": [],
            "stale": self.responses[-3:][0],
        }.get(change, entries)

    def _render(self, article: Article) -> FeedEntry:
        name = str(article.number)
        fields = {
            "id": f"{self.id_prefix}/{name}" if self.has_ids else "",
            "url": f"https://{self.host}.example/{name}",
            "title": f"{name} {article.title_edits}",
            "summary": f"{name} {article.text_edits}",
        }
        if self.shared and self.has_ids:
            fields[self.shared] = STATUS
        hours = (NOW_MS - article.date_ms) / HOUR_MS if self.is_dated else None
        return entry(name, hours, **fields)


def replay(site: RandomSite, *, upgraded: bool) -> list[str]:
    """Return what a site's history posts."""
    names: list[str] = []
    first = in_order(site.render())
    seen = select_entries(first, b"", None, site.wall_ms).seen
    if upgraded:
        seen = b"".join(each.fingerprint for each in first)
    for _ in range(15):
        checked_ms = site.wall_ms
        selection = select_entries(in_order(site.respond()), seen, checked_ms, site.wall_ms)
        seen = selection.seen
        names += [each.title for each in selection.posts]
    return sorted(names, key=int)


def test_random_histories() -> None:
    for seed in range(40):
        site = RandomSite(Random(seed))
        assert replay(site, upgraded=seed % 3 == 0) == site.news, (seed, site.changes)
