"""The Kubernetes guide works against a real control plane and ingress, with pods on Podman."""

import asyncio
import json
import socket
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import yaml

from hearth.core.cluster.partitions import PARTITIONS
from tests.packages.chroot import Release
from tests.support.e2e.setup_page import DOMAIN
from tests.support.earlier_versions import TEXTS, bot_client, history, populate
from tests.support.harness import poll_until
from tests.support.integration.console_restore import back_up
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.voice import browser_hears, connect_peer, open_voice_guild
from tests.support.monitoring import find_unknown_names, parse_labels
from tests.support.packages.guide import code_blocks
from tests.support.packages.home import LAPTOP
from tests.support.packages.kubelet import PODS, call_api
from tests.support.packages.kubernetes import NEXT_VERSION, PAGE, Kubernetes
from tests.support.services.router import HOME

FILE = bytes(range(256)) * 20_000
ROLLOUT = "kubectl rollout status statefulset/hearth"
UPGRADE, RESTART_TOGETHER = code_blocks("Upgrade", PAGE)
ROLL_BACK, RESTORE = code_blocks("Restore, repair or roll back", PAGE)


@pytest.fixture
def kubernetes(
    release: Release, place: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Kubernetes]:
    resolve = socket.getaddrinfo

    def resolve_domain(host: str, *args: Any, **kwargs: Any) -> Any:
        return resolve(HOME if host == DOMAIN else host, *args, **kwargs)

    monkeypatch.setattr(socket, "getaddrinfo", resolve_domain)
    with ExitStack() as stack:
        running = Kubernetes(place, release, stack)
        yield running
        sys.stdout.write(logs := running.read_logs())
        assert running.kubelet.problems == []
        assert "Traceback" not in logs
        assert "is not a setting" not in logs


async def wait_for_ingress(kubernetes: Kubernetes) -> None:
    """Wait for the end of a rollout, and until the ingress has noticed it."""
    await asyncio.to_thread(kubernetes.run, ROLLOUT)
    async with aiohttp.ClientSession() as http:

        async def responds() -> bool:
            async with http.get(f"{kubernetes.server.url}/readyz") as response:
                return response.ok

        await poll_until(responds)


async def use_from_laptop(kubernetes: Kubernetes) -> dict[str, Any]:
    """Post, upload and talk. Return the result of `populate`."""
    await wait_for_ingress(kubernetes)
    with kubernetes.on_laptop():
        lived = await populate(kubernetes.server, [FILE])
        guild_env = GuildEnv(kubernetes.server)
        async with open_voice_guild(guild_env) as talk:
            # A bot's media passes only if the ingress has revealed its address.
            bot = await talk.inside()
            _, browser = await connect_peer(talk, host=LAPTOP)
            await browser_hears(bot, browser, b"hello")
        for client in guild_env.clients:
            await client.close()
    return lived


def evict(pod: str) -> int:
    """Return the status that a node's drain would get."""
    body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
    return call_api("POST", f"{PODS}/{pod}/eviction?dryRun=All", body)["code"]


async def test_one_server_is_installed_upgraded_rolled_back_and_restored(
    kubernetes: Kubernetes, place: Path
) -> None:
    server = kubernetes.server
    kubernetes.values |= {
        "extraVolumes": [{"name": "backups", "persistentVolumeClaim": {"claimName": "backups"}}],
        "extraVolumeMounts": [{"name": "backups", "mountPath": "/backups"}],
    }
    output = kubernetes.run(code_blocks("Install one server", PAGE)[1])
    assert f"http://{DOMAIN}/" in output
    assert "patch pvc" not in output
    lived = await use_from_laptop(kubernetes)
    backup = await back_up(server, Path("/backups/hearth"))
    (place / "hearth-backups.key").write_text(backup["key"])
    assert evict("hearth-0") == 201

    kubernetes.values["image"] = {"tag": NEXT_VERSION}
    kubernetes.run(f"{UPGRADE}{ROLLOUT}")
    assert (server.data / "upgrades/snapshot").exists()
    kubernetes.run(ROLL_BACK)
    del kubernetes.values["image"]
    await wait_for_ingress(kubernetes)
    assert await history(server, lived) == [*TEXTS, FILE]

    # The StatefulSet keeps its first size, and the notes lead to the larger volume.
    kubernetes.values["persistence"] = {"size": "50Gi"}
    resize = kubernetes.run(UPGRADE).strip().splitlines()[-1]
    patched = kubernetes.run(f"{resize} --dry-run=client --output json")
    assert json.loads(patched)["spec"]["resources"]["requests"] == {"storage": "50Gi"}

    kubernetes.lose_volume("hearth-0")
    kubernetes.run(RESTORE)
    await wait_for_ingress(kubernetes)
    assert await history(server, lived) == [*TEXTS, FILE]

    # Without host ports, the strictest Pod Security level admits the pods.
    kubernetes.values["voice"] = {"expose": "LoadBalancer", "addresses": ["voice.example.org"]}
    kubernetes.run("""
        kubectl create namespace strict
        kubectl label namespace strict pod-security.kubernetes.io/enforce=restricted
        helm install hearth CHART --values values.yaml --namespace strict
        kubectl wait --for=create --timeout=60s --namespace strict pod/hearth-0
    """)


async def test_a_cluster_starts_at_once_and_serves_through_its_upgrades(
    kubernetes: Kubernetes, place: Path
) -> None:
    server = kubernetes.server
    secrets = kubernetes.start_engines()
    secrets |= {"HEARTH_CLUSTER_KEY": "k" * 64, "HEARTH_METRICS_TOKEN": "t" * 32}
    _, text, install = code_blocks("Install a cluster", PAGE)
    values = yaml.safe_load(text)
    kubernetes.values["env"] |= {name: secrets.pop(name) for name in values.pop("env")}
    kubernetes.values |= values
    (place / "secrets.env").write_text("".join(f"{k}={v}\n" for k, v in secrets.items()))
    kubernetes.run(install)
    assert f"http://{DOMAIN}/" in kubernetes.run("kubectl exec hearth-2 -- hearth admin claim")
    lived = await use_from_laptop(kubernetes)
    await back_up(server, Path("/tmp/backups"))

    async def exports_all_queried_metrics() -> bool:
        return not find_unknown_names(await scrape_pods(secrets["HEARTH_METRICS_TOKEN"]))

    await poll_until(exports_all_queried_metrics)

    # Each pod is replaced, and gets a new address and an empty disk.
    for number in range(3):
        kubernetes.lose_volume(f"hearth-{number}")
    kubernetes.values["env"]["HEARTH_SERVER_NAME"] = "Renamed"
    rollout = asyncio.create_task(asyncio.to_thread(kubernetes.run, f"{UPGRADE}{ROLLOUT}"))
    bot, texts = bot_client(server, lived), []
    messages = f"/channels/{lived['channel']}/messages"
    while not rollout.done():
        texts.append(f"post {len(texts)}")
        assert (await bot.post(messages, {"content": texts[-1]})).status == 200
        await asyncio.sleep(0.25)
    await rollout

    # A migration waits for the operator, and the budget protects the remaining pods.
    kubernetes.values["image"] = {"tag": NEXT_VERSION}
    kubernetes.run(f"""{UPGRADE}
        until grep -q 'has a different version' pod-*-hearth-2.log; do sleep 1; done
    """)
    assert "waits" in kubernetes.run("kubectl exec hearth-0 -- hearth cluster || true")
    assert (evict("hearth-0"), evict("hearth-2")) == (429, 201)
    await bot.close()
    assert (await history(server, lived))[-1] == texts[-1]
    kubernetes.run(RESTART_TOGETHER)
    await wait_for_ingress(kubernetes)

    stored: list[Any] = [{"id": 0}]
    while page := (await bot.get(f"{messages}?after={stored[-1]['id']}&limit=100")).body:
        stored += reversed(page)
    await bot.close()
    assert [each["content"] for each in stored[-len(texts) :]] == texts

    async def is_balanced() -> bool:
        status = json.loads(kubernetes.run("kubectl exec hearth-0 -- hearth cluster --json"))
        return [node["partitions"] >= PARTITIONS // 3 for node in status["nodes"]] == [True] * 3

    await poll_until(is_balanced)


async def scrape_pods(token: str) -> dict[str, set[str]]:
    exposition = ""
    headers = {"Authorization": f"Bearer {token}"}
    async with aiohttp.ClientSession(headers=headers, raise_for_status=True) as http:
        for pod in call_api("GET", PODS)["items"]:
            async with http.get(f"http://{pod['status']['podIP']}:8080/metrics") as response:
                exposition += await response.text()
    return parse_labels(exposition)
