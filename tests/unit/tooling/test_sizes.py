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


def test_parts_and_steps_add_up_to_the_whole(monkeypatch):
    monkeypatch.setattr(sizes, "FULL_MATRIX", False)
    parts, steps = set(), set()
    for commit in range(60):
        monkeypatch.setattr(sizes, "_commit", str(commit).strip)
        parts.add("".join(sizes.pick_part("abcdefghijkl", 3, "key")))
        steps.add((*sizes.pick_steps(range(1, 8), "key"),))
    assert steps == {(1, 4, 7), (1, 2, 5), (1, 3, 6)}
    assert (len(parts), sorted("".join(parts))) == (3, [*"abcdefghijkl"])


def test_a_full_matrix_has_every_value(monkeypatch):
    monkeypatch.setattr(sizes, "FULL_MATRIX", True)
    assert sizes.sample("abcdef") == sizes.pick("abcdef", "key") == [*"abcdef"]
    assert sizes.pick_part("abcdef", 3, "key") == [*"abcdef"]
    assert [*sizes.pick_steps(range(5), "key")] == [*range(5)]
