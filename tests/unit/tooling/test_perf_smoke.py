"""Short runs of the load tests in perf/, to check that they count correctly."""

import asyncio
import shutil
from pathlib import Path

import pytest

from hearth.commands.config import load_config
from hearth.runtime.maintenance import check_stores
from hearth.server.bootstrap import open_runtime
from perf.support import harness, seed, servers, year_dataset

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(shutil.which("gcc") is None, reason="needs gcc"),
    pytest.mark.skipif(shutil.which("taskset") is None, reason="needs taskset"),
]


def test_every_delivery_is_counted(tmp_path: Path) -> None:
    tokens, posts, frame = tmp_path / "tokens", tmp_path / "posts", tmp_path / "frame"
    tokens.write_text("token\n")
    posts.write_text("POST /api/v10/channels/1/messages token\n")
    with servers.c_baseline() as server, harness.LoadGenerator(server) as load:
        load.open(50, tokens)
        load.run(requests=posts, count=1, expect=50, capture=frame)
    with servers.c_baseline(frame) as server, harness.LoadGenerator(server) as load:
        assert load.open(50, tokens)["live"] == 50
        closed = load.run(requests=posts, conns=4, seconds=1, expect=50)
        opened = load.run(requests=posts, conns=4, rate=100, seconds=1, expect=50)
        with pytest.raises(harness.BenchmarkError, match="more deliveries"):
            load.run(requests=posts, count=10, expect=49)
    assert closed["messages"] > 0
    assert opened["messages"] == 100
    for answer in (closed, opened):
        assert answer["deliveries"] == answer["delivery"]["count"] == answer["messages"] * 50
        assert answer["status"] == {"200": answer["messages"]}
        assert answer["cpu_us"] > 0
    assert server.child.returncode is not None


def test_statistics_are_correct() -> None:
    assert harness.format_spread([2.0, 1.0, 3.0]) == "2.00 (1.00 to 3.00)"
    assert harness.rotate_order(2, ["a", "b"]) == [["a", "b"], ["b", "a"]]


def test_generated_data_can_be_opened(tmp_path: Path) -> None:
    created = seed.create_guild(tmp_path / "world" / "data", 3, 2)
    with servers.hearth(created.data) as server:
        assert server.ready_seconds > 0


def test_a_copy_of_the_year_of_data_is_consistent(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HEARTH_PERF_CACHE", str(tmp_path / "cache"))
    lived = year_dataset.load_or_create(quick=True)
    assert (lived.files, len(lived.channels), len(lived.users)) == (100, year_dataset.CHANNELS, 40)
    assert year_dataset.load_or_create(quick=True) == lived
    seed.prepare_directory(data := tmp_path / "data", lived.data)
    config = load_config(None, str(data), "127.0.0.1:0")

    async def look() -> None:
        async with open_runtime(config) as runtime:
            assert await check_stores(runtime) == []
            assert runtime.search.index is not None
            assert (await runtime.search.index.progress()).built
            assert await runtime.metadata.guild_ids() == [lived.guild]
            last = runtime.log.last_id(lived.channels[0])
            assert last is not None

    asyncio.run(look())
    blobs = list((data / "blobs").glob("??/??/*"))
    assert len(blobs) >= lived.files
    assert {path.stat().st_nlink for path in blobs} == {2}
