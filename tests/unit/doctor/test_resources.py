"""The findings of `hearth doctor` about disk and memory, and the secrets that it hides."""

import os
from pathlib import Path

import pytest

from hearth.commands.doctor.resources import evaluate_disk, evaluate_log, evaluate_memory
from hearth.config import Config
from hearth.config.secrets import collect_secrets
from hearth.config.sections import EmailConfig, StorageConfig

MB = 1_000_000


@pytest.mark.parametrize(
    ("total", "free", "files", "flag", "expected"),
    [
        (100_000, 2000, 5000, 0, [("space", "ok")]),
        (100_000, 1000, 5000, 0, [("space", "warning")]),
        (2000, 1000, 5000, 0, [("space", "ok")]),
        (100_000, 199, 5000, 0, [("space", "trouble")]),
        (100_000, 2000, 3, 0, [("space", "ok"), ("inodes", "trouble")]),
        (100_000, 2000, 5000, os.ST_RDONLY, [("space", "ok"), ("mount", "trouble")]),
    ],
)
def test_the_disk_is_judged(
    total: int, free: int, files: int, flag: int, expected: list[tuple[str, str]]
) -> None:
    disk = os.statvfs_result((MB, MB, total, free, free, 9000, files, files, flag, 255))
    assert [item[:2] for item in evaluate_disk(Path("/data"), disk, 200 * MB)] == expected


def test_a_nearly_full_message_log_is_a_warning() -> None:
    assert evaluate_log(89 * MB, 100 * MB) == []
    assert "map_size_bytes" in evaluate_log(90 * MB, 100 * MB)[0].todo


def test_memory_counts_the_limit_of_the_service(tmp_path: Path) -> None:
    def states(name: str, text: str) -> list[str]:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
        return [item.state for item in evaluate_memory(tmp_path, 7)]

    group = "sys/fs/cgroup/system.slice"
    assert states("proc/7/cgroup", "0::/system.slice/hearth.service\n") == ["warning"]
    assert states("proc/meminfo", "MemTotal: 900000 kB\nMemAvailable: 9000 kB\n") == ["trouble"]
    assert states("proc/meminfo", "MemTotal: 900000 kB\nMemAvailable: 800000 kB\n") == ["ok"]
    assert states(f"{group}/hearth.service/memory.max", "max\n") == ["ok"]
    assert states(f"{group}/memory.max", f"{500 * MB}\n") == ["ok"]
    assert states(f"{group}/memory.stat", f"anon {400 * MB}\nfile {90 * MB}\n") == ["warning"]
    assert "100 MB of 500 MB" in evaluate_memory(tmp_path, 7)[0].text
    assert states(f"{group}/hearth.service/memory.events", "oom_kill 2\n") == ["warning"] * 2


def test_passwords_in_addresses_count_as_secrets() -> None:
    storage = StorageConfig(
        metadata="postgresql://me:correct%40horse@db/x", counters="valkey://a:b@c"
    )
    found = collect_secrets(Config(storage=storage, mail=EmailConfig(password="battery staple")))
    assert {"correct%40horse", "correct@horse", "battery staple"} < {*found}
    assert "b" not in found
