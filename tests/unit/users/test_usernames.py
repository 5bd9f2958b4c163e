"""Usernames: their normal form, lookalikes, and reserved names."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hearth.core.users.usernames import (
    RESERVED,
    bot_name_problem,
    normalize_username,
    skeleton,
    username_problem,
)

NAMES = st.text(alphabet="abcdefghijklmnopqrstuvwxyz0123456789._", min_size=2, max_size=32)


@pytest.mark.parametrize("name", ["ann", "a.b", "a_b", "_.", "x" * 32, "0x", "deleted"])
def test_valid_usernames_are_accepted(name: str) -> None:
    assert username_problem(name) is None
    assert normalize_username(name) == name


@pytest.mark.parametrize(
    ("name", "code"),
    [
        ("x", "BASE_TYPE_BAD_LENGTH"),
        ("x" * 33, "BASE_TYPE_BAD_LENGTH"),
        ("a b", "USERNAME_INVALID_CHARACTERS"),
        ("Ann", "USERNAME_INVALID_CHARACTERS"),
        ("\u0430nn", "USERNAME_INVALID_CHARACTERS"),
        ("ann\u200b", "USERNAME_INVALID_CHARACTERS"),
        ("ann\n", "USERNAME_INVALID_CHARACTERS"),
        ("a..b", "USERNAME_INVALID_CHARACTERS"),
        ("everyone", "USERNAME_INVALID"),
        ("adrnin", "USERNAME_INVALID"),
        ("system", "USERNAME_INVALID"),
        ("r00t", "USERNAME_INVALID"),
        ("deleted_user_1", "USERNAME_INVALID"),
    ],
)
def test_invalid_usernames_are_rejected(name: str, code: str) -> None:
    found = username_problem(name)
    assert found is not None
    assert found[:2] == (("username",), code)


def test_the_operator_can_assign_reserved_names() -> None:
    assert username_problem("admin", by_operator=True) is None
    assert username_problem("everyone", by_operator=True) is not None
    assert username_problem("here", by_operator=True) is not None


@pytest.mark.parametrize("name", sorted(RESERVED))
def test_lookalikes_of_reserved_names_are_rejected(name: str) -> None:
    for disguise in (name, name.replace("m", "rn"), name.replace("o", "0"), name.replace("l", "1")):
        assert username_problem(disguise) is not None


@pytest.mark.parametrize(
    ("one", "other"),
    [
        ("ann", "\u0430nn"),
        ("bob", "b0b"),
        ("ella", "e1la"),
        ("mark", "rnark"),
        ("wim", "vvim"),
        ("ren\u00e9", "rene"),
        ("ann", "\uff21\uff4e\uff4e"),
        ("\u03bfmar", "omar"),
    ],
)
def test_similar_names_have_the_same_skeleton(one: str, other: str) -> None:
    assert skeleton(one) == skeleton(other)


@pytest.mark.parametrize(
    ("one", "other"), [("maria", "marla"), ("ann1", "ann2"), ("a.b", "a_b"), ("bob", "rob")]
)
def test_different_names_have_different_skeletons(one: str, other: str) -> None:
    assert skeleton(one) != skeleton(other)


@given(st.text(max_size=40))
def test_normalizing_twice_changes_nothing(text: str) -> None:
    name = normalize_username(text)
    if username_problem(name) is None:
        assert normalize_username(name) == name
        assert name.isascii()
        assert 2 <= len(name) <= 32
        assert username_problem(normalize_username(text.upper())) is None or not text.isascii()


@given(NAMES)
def test_usernames_ignore_case(name: str) -> None:
    assert normalize_username(name.upper()) == normalize_username(name)
    assert skeleton(name.upper()) == skeleton(name)


@given(NAMES)
def test_a_skeleton_is_its_own_skeleton(name: str) -> None:
    assert skeleton(skeleton(name)) == skeleton(name)


@given(NAMES)
def test_digits_count_like_similar_letters(name: str) -> None:
    assert skeleton(name.replace("o", "0").replace("l", "1")) == skeleton(name)


def test_bot_names_accept_all_visible_letters() -> None:
    assert bot_name_problem("мой бот") is None
    for name in ("x", "x" * 33, "a\nb", "a\u200bb", "everyone", "deleted_user_1"):
        assert bot_name_problem(name) is not None, name
