"""Launchers of two versions agree on the sockets of each worker."""

from msgspec.structs import replace

from hearth.server.succession import Running, bequest, running

WORKERS = {100 + place: Running(place, place, 0.0) for place in range(4)}


def places(workers: dict[int, Running]) -> list[int]:
    return [each.place for each in workers.values()]


def test_a_successor_of_this_version_keeps_all_places():
    for node in True, False:
        assert running(bequest([], [], [], WORKERS, node=node), node=node) == WORKERS


def test_an_earlier_version_finds_only_places_that_it_has():
    assert places(bequest([], [], [], WORKERS, node=False).running) == [0, 1, 1, 2]
    assert bequest([], [], [], WORKERS, node=True).running == WORKERS


def test_the_first_sockets_of_an_earlier_version_need_a_worker():
    earlier = replace(bequest([], [], [], {}, node=False), running=WORKERS)
    assert places(running(earlier, node=False)) == [0, 2, 3, 4]
    assert running(earlier, node=True) == WORKERS
