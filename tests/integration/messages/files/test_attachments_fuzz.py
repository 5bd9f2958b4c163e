"""Randomly damaged uploads are accepted or rejected, and leave no files behind.

The ordinary tests try two hundred, and `make soak` ten thousand.
"""

import asyncio
import json
import random
from pathlib import Path

import aiohttp
import pytest

from tests.support.harness import METRICS_HEADERS
from tests.support.integration.guilds import GuildEnv
from tests.support.samples import audio_video
from tests.support.samples.images import SECRET, animation, photograph, still

BOUNDARY = b"--edge"
SEED = 20_261
MANY = 10_000
WORKER_BYTES, GROWTH_BYTES = 1536 << 20, 100 << 20
"""Maximum memory of a process that reads files, and maximum growth of the server's memory."""

FILES = [
    photograph("jpeg", 6),
    photograph("png"),
    photograph("webp"),
    still("gif", comment=SECRET),
    animation(),
    animation("webp"),
    audio_video.wav(0.01),
    audio_video.mp3(3),
    audio_video.flac(),
    audio_video.opus(),
    audio_video.mp4(),
    audio_video.webm(),
]


def highest(pid: int) -> int:
    """Return the peak memory of a process."""
    status = Path(f"/proc/{pid}/status").read_text()
    return next(int(line.split()[1]) << 10 for line in status.splitlines() if "VmHWM" in line)


def workers(pid: int) -> list[int]:
    """Return the child processes of a process."""
    threads = Path(f"/proc/{pid}/task").iterdir()
    return [int(part) for thread in threads for part in (thread / "children").read_text().split()]


async def settled(folder: Path) -> None:
    """Wait until a folder has no drafts. Cancelled uploads are deleted after the answer."""
    async with asyncio.timeout(10):
        while await asyncio.to_thread(lambda: list(folder.iterdir())):
            pass


def body(random: random.Random, image: bytes) -> bytes:
    """Return a multipart body with an image, a payload that refers to it, and a text file."""
    payload = json.dumps({"content": "x", "attachments": [{"id": 0, "description": "d"}]})
    parts = [
        b'Content-Disposition: form-data; name="files[0]"; filename="p.png"\r\n\r\n' + image,
        b'Content-Disposition: form-data; name="payload_json"\r\n\r\n' + payload.encode(),
        b'Content-Disposition: form-data; name="files[1]"; filename="t.txt"\r\n\r\nhello',
    ]
    random.shuffle(parts)
    whole = b"".join(BOUNDARY + b"\r\n" + part + b"\r\n" for part in parts)
    return whole + BOUNDARY + b"--\r\n"


def broken(random: random.Random, data: bytes) -> bytes:
    """Return `data` with a few bytes changed, removed or inserted, or with its end missing."""
    created = bytearray(data)
    for _ in range(random.randint(0, 4)):
        if not created:
            break
        at = random.randrange(len(created))
        match random.randrange(4):
            case 0:
                created[at] ^= 1 << random.randrange(8)
            case 1:
                del created[at : at + random.randint(1, 40)]
            case 2:
                created[at:at] = random.randbytes(random.randint(1, 40))
            case _:
                del created[max(1, at) :]
    return bytes(created)


@pytest.mark.parametrize(
    "rounds", [200, pytest.param(MANY, marks=[pytest.mark.soak, pytest.mark.timeout(1200)])]
)
async def test_broken_uploads_get_an_answer_and_leave_nothing(
    guild_env: GuildEnv, rounds: int
) -> None:
    assert guild_env.server.process is not None
    pid, data_folder = guild_env.server.process.pid, guild_env.server.data
    before = highest(pid)
    fuzz, taken, refused = random.Random(SEED), 0, 0
    headers = {"Content-Type": "multipart/form-data; boundary=edge"}
    path = f"/channels/{guild_env.channel}/messages"
    async with aiohttp.ClientSession() as http:
        for number in range(rounds):
            image = fuzz.choice(FILES)
            data = body(fuzz, broken(fuzz, image) if number % 2 else image)
            data = data if number % 2 else broken(fuzz, data)
            response = await guild_env.bob.call("POST", path, data=data, headers=headers)
            assert response.status in (200, 400), (number, response.status, response.body)
            if response.status == 400:
                refused += 1
                assert response.code in (50006, 50035, 50109), (number, response.body)
                continue
            taken += 1
            for file in response.body["attachments"]:
                async with http.get(file["url"]) as got:
                    assert got.status == 200
                    if file.get("width"):
                        assert SECRET not in await got.read(), number
        async with http.get(f"{guild_env.server.url}/metrics", headers=METRICS_HEADERS) as got:
            assert "hearth_errors_total 0" in await got.text()
    assert taken > 10
    assert refused > 10
    assert 1 <= len(workers(pid)) <= 2
    assert max(map(highest, workers(pid))) < WORKER_BYTES
    assert highest(pid) - before < GROWTH_BYTES
    await settled(data_folder / "drafts")
    await settled(data_folder / "blobs" / "tmp")
