"""The bounded caches evict the right entries."""

from hearth.core.caches import ENTRY_BYTES, BoundedDict, ByteCache


def test_a_bounded_dict_evicts_the_entry_that_was_assigned_longest_ago():
    cache = BoundedDict(2)
    cache["a"] = 1
    cache["b"] = 2
    cache["a"] = 3
    assert cache["b"] == 2
    cache["c"] = 4
    assert [*cache.items()] == [("a", 3), ("c", 4)]


def test_every_way_to_add_entries_keeps_the_bound():
    cache = BoundedDict(1)
    cache |= {"a": 1, "b": 2}
    assert cache == {"b": 2}
    assert cache.setdefault("c", 3) == 3
    assert cache == {"c": 3}


def test_a_byte_cache_evicts_the_least_recently_used_entries():
    cache = ByteCache(3 * ENTRY_BYTES + 10)
    for key in "abca":
        cache.put(key, key)
    assert cache.get("b") == "b"
    cache.put("large", "large", ENTRY_BYTES)
    assert [cache.get(key) for key in ("a", "b", "c", "large")] == [None, "b", None, "large"]
    assert cache.size_bytes == 3 * ENTRY_BYTES
