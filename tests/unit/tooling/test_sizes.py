"""Sampled matrices keep their ends, and cover every value over a series of commits."""

from tests.support import sizes


def test_samples_depend_only_on_the_commit(monkeypatch):
    monkeypatch.setattr(sizes, "FULL_MATRIX", False)
    sampled, picked = set(), set()
    for commit in range(60):
        monkeypatch.setattr(sizes, "_commit", str(commit).strip)
        first, *inner, last = values = sizes.sample(range(10), 2)
        assert (first, len(set(inner)), last) == (0, 2, 9)
        assert sizes.sample(range(10), 2) == values
        (letter,) = sizes.pick("abc", "key")
        sampled.update(values)
        picked.add(letter)
    assert (sampled, picked) == (set(range(10)), set("abc"))


def test_a_full_matrix_has_every_value(monkeypatch):
    monkeypatch.setattr(sizes, "FULL_MATRIX", True)
    assert sizes.sample("abcdef") == sizes.pick("abcdef", "key") == [*"abcdef"]
