"""Mentions: text, code blocks, `allowed_mentions` and permissions."""

from time import thread_time

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from hearth.core.guilds.roles import Role
from hearth.core.messages.mentions import (
    MAX_MENTIONED_USERS,
    MentionPolicy,
    ParsedMentions,
    mention_policy,
    parse_mentions,
)
from hearth.core.messages.models import AllowedMentions
from hearth.core.permissions import P

GUILD, LOUD, QUIET = 100, 201, 202
ROLES = {
    GUILD: Role(id=GUILD, guild_id=GUILD, name="@everyone", mentionable=True),
    LOUD: Role(id=LOUD, guild_id=GUILD, name="loud", mentionable=True),
    QUIET: Role(id=QUIET, guild_id=GUILD, name="quiet"),
}
MAY = P.MENTION_EVERYONE


def users(content: str) -> tuple[int, ...]:
    return parse_mentions(content, MentionPolicy(), ROLES, MAY).users


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        ("", ()),
        ("ann@example.org", ()),
        ("<@1>", (1,)),
        ("<@!1>", (1,)),
        ("hi <@2>, <@1> and <@!2>", (2, 1)),
        ("<@1><@2>", (1, 2)),
        ("<@01>", (1,)),
        ("<@>", ()),
        ("<@ 1>", ()),
        ("<@x>", ()),
        ("<@!&1>", ()),
        ("<#1> <:name:1> </name:1>", ()),
        ("<@\u0661>", ()),
        (f"<@{(1 << 63) - 1}>", ((1 << 63) - 1,)),
        (f"<@{1 << 63}>", ()),
        ("<@99999999999999999999>", ()),
        ("**<@1>** ||<@2>|| > <@3>", (1, 2, 3)),
        ("\\<@1> <\\@2> \\\\<@3>", (3,)),
        ('[<@1>](https://a.test "<@2>")', (1,)),
    ],
)
def test_mentioned_users_are_listed_once_and_in_order(content: str, expected: tuple[int, ...]):
    assert users(content) == expected


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        ("`<@1>` <@2>", (2,)),
        ("``<@1>`` <@2>", (2,)),
        ("`` ` <@1>`` <@2>", (2,)),
        ("`a` <@1> `b`", (1,)),
        ("`<@1>", (1,)),
        ("``<@1>`", ()),
        ("`<@1>`` <@2>", (1, 2)),
        ("```<@1>``` <@2>", (2,)),
        ("```py\n<@1>\n``` <@2>", (2,)),
        ("```\n`<@1>\n``` <@2> `x`", (2,)),
        ("```\n<@1>", (1,)),
        ("a `line\n<@1>` <@2>", (2,)),
        ("\\`<@1>`", (1,)),
        ("\\\\`<@1>` <@2>", (2,)),
        ("\\``<@1>``", (1,)),
    ],
)
def test_mentions_in_code_are_ignored(content: str, expected: tuple[int, ...]):
    assert users(content) == expected


@pytest.mark.parametrize(
    "content",
    [
        "https://video.test/@hereforthemusic",
        "<https://video.test/@everyone>",
        "[video](https://video.test/@here)",
        "<mailto:ann@here.test>",
        "\\@everyone",
        f"\\<@&{LOUD}>",
        "@every**one**",
    ],
)
def test_text_that_is_not_displayed_as_a_mention_mentions_nobody(content: str):
    assert parse_mentions(content, MentionPolicy(), ROLES, MAY) == ParsedMentions()


def test_a_message_mentions_up_to_a_hundred_users():
    content = "".join(f"<@{i}>" for i in range(1, 151))
    assert users(content) == tuple(range(1, MAX_MENTIONED_USERS + 1))
    answered = parse_mentions(content, MentionPolicy(), ROLES, MAY, replied_to=149)
    assert answered.users == (149, *range(1, MAX_MENTIONED_USERS))


@pytest.mark.parametrize("word", ["@everyone", "@here", "x@here.y", "@everyone!"])
@pytest.mark.parametrize(
    ("permissions", "allow", "expected"),
    [
        (MAY, MentionPolicy(), True),
        (MAY, MentionPolicy(everyone=False), False),
        (~MAY, MentionPolicy(), False),
    ],
)
def test_mentioning_everyone_needs_a_permission(
    word: str, permissions: int, allow: MentionPolicy, expected: bool
):
    assert parse_mentions(word, allow, ROLES, permissions).everyone is expected
    assert not parse_mentions(f"`{word}`", allow, ROLES, permissions).everyone
    assert not parse_mentions("everyone here @Everyone", allow, ROLES, permissions).everyone


@pytest.mark.parametrize(
    ("permissions", "allow", "expected"),
    [
        (MAY, MentionPolicy(), (QUIET, LOUD)),
        (0, MentionPolicy(), (LOUD,)),
        (MAY, MentionPolicy(roles=frozenset({QUIET})), (QUIET,)),
        (0, MentionPolicy(roles=frozenset({QUIET})), ()),
        (MAY, MentionPolicy(roles=frozenset()), ()),
    ],
)
def test_role_mentions_need_a_mentionable_role_or_a_permission(
    permissions: int, allow: MentionPolicy, expected: tuple[int, ...]
):
    content = f"<@&{QUIET}> <@&{LOUD}> <@&{LOUD}> <@&{GUILD}> <@&999>"
    assert parse_mentions(content, allow, ROLES, permissions) == ParsedMentions(False, (), expected)


@pytest.mark.parametrize(
    ("replied_to", "replied_user", "expected"),
    [(None, True, (1,)), (5, True, (5, 1)), (5, False, (1,)), (1, True, (1,)), (1, False, (1,))],
)
def test_a_reply_mentions_the_original_author(
    replied_to: int | None, replied_user: bool, expected: tuple[int, ...]
):
    allow = MentionPolicy(replied_user=replied_user)
    assert parse_mentions("<@1>", allow, ROLES, 0, replied_to).users == expected


# The examples of Discord's reference, in its order.
EXAMPLES = [
    (None, ParsedMentions(True, (5678, 7), (LOUD,))),
    (AllowedMentions(parse=[]), ParsedMentions()),
    (
        AllowedMentions(parse=["users", "roles"], users=[]),
        ParsedMentions(False, (5678, 7), (LOUD,)),
    ),
    (AllowedMentions(parse=["everyone"], users=[5678]), ParsedMentions(True, (5678,), ())),
    (AllowedMentions(users=[5678, 456]), ParsedMentions(False, (5678,), ())),
    (AllowedMentions(roles=[LOUD, 999]), ParsedMentions(False, (), (LOUD,))),
    (AllowedMentions(), ParsedMentions()),
    (AllowedMentions(replied_user=True), ParsedMentions(False, (9,), ())),
]


@pytest.mark.parametrize(("asked", "expected"), EXAMPLES)
def test_allowed_mentions_work_as_documented(
    asked: AllowedMentions | None, expected: ParsedMentions
):
    content = f"@here hello <@&{LOUD}> and <@5678>, <@7>"
    replied_to = 9 if asked is not None else None
    assert parse_mentions(content, mention_policy(asked), ROLES, MAY, replied_to) == expected


@settings(max_examples=300, deadline=None, derandomize=True)
@given(st.lists(st.sampled_from(["`", "``", "```", "\\", "a", "\n", "<@1>", "@here", "<@&201>"])))
def test_random_content_mentions_only_what_it_contains(parts: list[str]):
    content = "".join(parts)
    found = parse_mentions(content, MentionPolicy(), ROLES, MAY)
    assert found.users in ((), (1,))
    assert "<@1>" in content or not found.users
    assert "@here" in content or not found.everyone
    if "`" not in content and "\\" not in content:
        assert bool(found.users) is ("<@1>" in content)
        assert found.everyone is ("@here" in content)
        assert bool(found.roles) is ("<@&201>" in content)


@pytest.mark.parametrize(
    "content",
    [
        "`" * 4000 + "@",
        "".join("`" * k + "a" for k in range(1, 89)) + "@",
        "`a``b" * 800 + "@",
        "```a" * 1000 + "@",
        "<@" * 2000,
        "\\" * 3999 + "@",
        "@everyone" * 440,
    ],
)
def test_parsing_mentions_is_always_fast(content: str):
    # Other processes do not add to the time of the processor.
    start = thread_time()
    parse_mentions(content, MentionPolicy(), ROLES, MAY)
    assert thread_time() - start < 0.05
