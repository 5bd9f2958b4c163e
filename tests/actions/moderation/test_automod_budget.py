"""A costly rule can't be saved, and no message passes because a budget has run out."""

from unittest.mock import AsyncMock

import pytest
from msgspec.structs import replace

from hearth.actions.moderation import automod_dry_run
from hearth.core.errors import INVALID_FORM, MESSAGE_BLOCKED, ApiError
from hearth.core.moderation.automod.budget import MAX_STEPS
from hearth.core.moderation.automod.keywords import KeywordMatcher
from hearth.runtime.state import automod
from hearth.runtime.state.automod import QUICK_PASS_STEPS, automod_threads, match_many
from tests.support.actions.app import ANN, BOB, GUILD, TEXT
from tests.support.actions.automod import ALERT, CATS, rule

OVERLAPPING = ["a" * length for length in range(20, 60)]


async def say(app, who, text):
    app.clock.seconds += 1.5
    return await app.call("create_message", who, {"content": text}, channel_id=TEXT)


@pytest.mark.parametrize(
    ("field", "entries"),
    [
        ("keyword_filter", OVERLAPPING),
        ("allow_list", OVERLAPPING),
        ("regex_patterns", [f"a.{{{490 + number}}}c" for number in range(10)]),
    ],
)
async def test_a_costly_rule_is_refused(app, field, entries):
    body = {**CATS, "trigger_metadata": {"keyword_filter": ["cat"], field: entries}}
    with pytest.raises(ApiError) as caught:
        await app.call("create_auto_moderation_rule", ANN, body, guild_id=GUILD)
    assert caught.value.error is INVALID_FORM
    assert list(caught.value.body["errors"]["trigger_metadata"]) == [field]


async def test_a_long_match_gets_its_verdict_from_a_thread(app):
    await rule(app, trigger_metadata={"keyword_filter": ["aa"]})
    await say(app, BOB, "a" * 1900)
    text = "a" * 1900 + " aa"
    with pytest.raises(ApiError) as caught:
        await say(app, BOB, text)
    assert caught.value.body["automod"]["matched_content"] == "aa"
    await say(app, ANN, text)


async def test_an_exhausted_budget_refuses_the_message_of_those_whom_the_rule_covers(app):
    at = await rule(app, actions=[ALERT])
    # A rule that an earlier version has accepted.
    forms = "{}", "*{}", "{}*"
    keywords = tuple(form.format("a" * length) for length in range(1, 60) for form in forms)
    costly = replace((await app.snapshot()).automod_rules[at["rule_id"]], keywords=keywords)
    app.leader.publish(await app.leader.load_aggregate(GUILD), [costly])
    text = "b" + "a" * 1990 + "b"
    with pytest.raises(ApiError) as caught:
        await say(app, BOB, text)
    assert caught.value.error is MESSAGE_BLOCKED
    assert "Shorten it" in caught.value.body["message"]
    await say(app, BOB, "hello")
    await say(app, ANN, text)
    await app.call("delete_auto_moderation_rule", ANN, **at)


async def test_a_text_that_breaks_the_matcher_is_not_posted(app, monkeypatch):
    await rule(app)

    def fail(*args):
        raise IndexError

    monkeypatch.setattr(KeywordMatcher, "find", fail)
    with pytest.raises((IndexError, ApiError)):
        await say(app, BOB, "hello")
    assert await app.call("list_messages", ANN, channel_id=TEXT) == []


async def test_a_dry_run_over_names_lets_messages_go_in_between(app, monkeypatch):
    run = AsyncMock(wraps=automod_threads.run)
    monkeypatch.setattr(automod_threads, "run", run)
    monkeypatch.setattr(automod_dry_run, "NAME_BATCH_SIZE", 1)
    body = {
        "name": "Names",
        "trigger_type": 6,
        "event_type": 2,
        "trigger_metadata": {"keyword_filter": ["bob"]},
        "actions": [{"type": 4}],
    }
    result = await app.call("dry_run_auto_moderation_rule", ANN, body, guild_id=GUILD)
    assert result["caught"] == 1
    assert run.await_count > result["checked"] > 1


def costing(steps):
    return lambda budget: budget.spend(steps) or steps


@pytest.mark.parametrize(("turn_cpu_s", "turns"), [(60, 1), (-1, 20)])
async def test_quick_matches_share_a_turn_until_its_time_is_up(monkeypatch, turn_cpu_s, turns):
    run = AsyncMock(wraps=automod_threads.run)
    monkeypatch.setattr(automod_threads, "run", run)
    monkeypatch.setattr(automod, "TURN_CPU_S", turn_cpu_s)
    assert await match_many([*map(costing, range(20))], unfinished=None) == [*range(20)]
    assert run.await_count == turns


async def test_slow_and_unfinished_matches_keep_their_places():
    slow = QUICK_PASS_STEPS + 1
    matches = [*map(costing, (1, slow, MAX_STEPS + 1, 2))]
    assert await match_many(matches, unfinished=None) == [1, slow, None, 2]
