"""Moves between storage backends, and refused starts."""

import json
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from tests.support.cli import hearth
from tests.support.harness import Client, Server
from tests.support.services import cassandra, postgres
from tests.support.services.s3 import S3Server


def refusal(data: Path, url: str | None) -> str:
    """Return why a server does not start."""
    env = {} if url is None else {"HEARTH_STORAGE_MESSAGES": url}
    done = hearth("serve", "--data", data, "--listen", "127.0.0.1:0", **env)
    assert (done.returncode, done.stdout) == (1, ""), done
    assert "secret" not in done.stderr
    assert "Traceback" not in done.stderr
    return done.stderr


def written(path: Path, **storage: str | int) -> Path:
    """Write a config file with these values in section [storage]."""
    lines = [f"{name} = {json.dumps(value)}" for name, value in storage.items()]
    path.write_text("\n".join(["[storage]", *lines, ""]))
    return path


def run_move(server: Server, now: Path, later: Path) -> str:
    """Run the command, which must succeed."""
    done = hearth("move", "--config", now, "--to", later, "--data", server.data)
    assert (done.returncode, done.stderr) == (0, ""), done
    return done.stdout


async def shown(client: Client, guild: int, channel: int) -> list[Any]:
    """Return what a user sees of a community. Addresses of files change."""
    found: list[Any] = []
    for path in (
        f"/channels/{channel}/messages?limit=100",
        f"/channels/{channel}/pins",
        f"/guilds/{guild}/roles",
        f"/guilds/{guild}/members?limit=100",
        f"/guilds/{guild}/channels",
    ):
        response = await client.get(path)
        assert response.status == 200, response.body
        found.append(response.body)
    for message in found[0]:
        for file in message["attachments"]:
            async with aiohttp.ClientSession() as http, http.get(file.pop("url")) as response:
                file["content"] = await response.read()
            file.pop("proxy_url", None)
    return found


@pytest.fixture
def sides(tmp_path: Path, s3: S3Server) -> tuple[Path, Path]:
    """Return the settings of one machine, and those with all engines of a cluster."""
    location = s3.place()
    later = written(
        tmp_path / "later.toml",
        metadata=postgres.server().create(),
        messages=cassandra.reset_keyspace(),
        files=location.name,
        s3_endpoint=location.endpoint,
        s3_key_id=location.key_id,
        s3_secret=location.secret,
    )
    return written(tmp_path / "now.toml"), later
