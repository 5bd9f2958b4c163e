"""Uploading and importing a Slack export through the console of a real server."""

import asyncio
import io
import shutil
from pathlib import Path

from hearth.core.imports.forms import MAX_CHUNK_BYTES
from tests.support.cluster.nodes import cluster, coordinator, wait_balanced
from tests.support.harness import PASSWORD, Client, Server
from tests.support.integration.imports import in_console, wait_for_import
from tests.support.samples.images import still
from tests.support.samples.slack_export import channel, slack_message, ts, write_export
from tests.support.services.s3 import S3Server

RAW = {"Content-Type": "application/octet-stream"}


def packed(folder: Path) -> bytes:
    """Return an export with a thread, a file and a private channel."""
    plan = slack_message(
        1, "*plan* for <@UBOB>", thread_ts=ts(1), files=[{"id": "F1", "name": "cat.png"}]
    )
    days = {
        "general/2021-03-04": [plan, slack_message(2, "agreed", "UBOB", thread_ts=ts(1))],
        "staff/2021-03-04": [slack_message(3, "secret")],
    }
    write_export(folder, days, groups=[channel("G1", "staff")])
    (folder / "__uploads/F1").mkdir(parents=True)
    (folder / "__uploads/F1/cat.png").write_bytes(still())
    return Path(shutil.make_archive(str(folder), "zip", folder)).read_bytes()


async def upload(ann: Client, data: bytes, end: int) -> int:
    """Send an export up to `end`, over new connections. Return the offset that it started at."""
    begun = await in_console(ann, "begin_import_upload", name="old.zip", size=len(data))
    for at in range(begun["received"], end, 200):
        await ann.close()
        path, piece = f"/console/import-uploads/{begun['upload']}?offset={at}", data[at : at + 200]
        response = await ann.call("PUT", path, data=piece, headers=RAW)
        assert response.body["received"] == at + len(piece)
    return begun["received"]


async def test_an_upload_goes_through_any_worker(tmp_path: Path) -> None:
    data, server = packed(tmp_path / "export"), Server(tmp_path / "data", HEARTH_SERVER_WORKERS="2")
    ann, bob = server.start().create_user("ann", PASSWORD), server.create_user("bob")
    try:
        server.admin_call("add_operator", {"user": "ann"})
        await upload(ann, data, 400)
        large = io.BytesIO(bytes(MAX_CHUNK_BYTES + 1))
        assert (await ann.call("PUT", "/console/import-uploads/0", data=large)).status == 413
        await ann.close()
        assert await upload(ann, data, len(data)) == 400

        id = (await in_console(ann, "check_import", kind="dce", path="old.zip"))["id"]
        assert wait_for_import(server, id, "checked")["kind"] == "slack"
        await in_console(ann, "steer_import", id=id, step="start", owner="ann", open_channels=True)
        run = wait_for_import(server, id, "done")
        assert run["losses"] == []
        server.join(int(run["guild_id"]), "bob")
        channels = (await ann.get(f"/guilds/{run['guild_id']}/channels")).body
        ids = {channel["name"]: channel["id"] for channel in channels}
        assert (await bob.get(f"/channels/{ids['staff']}/messages")).status == 403
        [plan] = (await bob.get(f"/channels/{ids['general']}/messages")).body
        assert plan["content"] == f"**plan** for <@{plan['mentions'][0]['id']}>"
        assert (plan["author"]["global_name"], plan["attachments"][0]["width"]) == ("Ann", 40)
        reply, starter = (await bob.get(f"/channels/{plan['thread']['id']}/messages")).body
        assert (reply["content"], starter["referenced_message"]["id"]) == ("agreed", plan["id"])
    finally:
        await ann.close()
        await bob.close()
        await asyncio.to_thread(server.stop)


async def test_a_cluster_keeps_an_upload_on_its_coordinator(tmp_path: Path, s3: S3Server) -> None:
    data, nodes = packed(tmp_path / "export"), (await cluster(tmp_path, s3))[:3]
    try:
        for node in nodes:
            await asyncio.to_thread(node.start)
        await wait_balanced(nodes)
        first = await coordinator(nodes)
        rest = [node for node in nodes if node is not first]
        ann = first.create_user("ann", PASSWORD)
        first.admin_call("add_operator", {"user": "ann"})
        ann.server = rest[0]
        await upload(ann, data, len(data))
        assert (first.data / "imports/old.zip").read_bytes() == data
        id = (await in_console(ann, "check_import", kind="slack", path="old.zip"))["id"]
        wait_for_import(first, id, "checked")
        first.kill()
        second = await coordinator(rest)
        await wait_balanced(rest)
        await in_console(ann, "steer_import", id=id, step="start", owner="ann")
        assert wait_for_import(second, id, "stopped")["problem"]["reason"] == "export_on_other_node"
        assert await upload(ann, data, len(data)) == 0
        await in_console(ann, "steer_import", id=id, step="resume")
        assert wait_for_import(second, id, "done")["done"]["files"] == 1
        await ann.close()
    finally:
        for node in nodes:
            if node.process is not None:
                node.kill()
