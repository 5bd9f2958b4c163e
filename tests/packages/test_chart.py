"""The Helm chart renders valid settings, and explains bad values."""

import json
import subprocess
from typing import Any

import pytest
import yaml

from hearth.config import load
from tests.support.monitoring import RULES_FILE
from tests.support.packages.kubelet import resolve_environment
from tests.support.paths import ROOT
from tests.support.requirements import HELM_DIR, require_program

REQUIRED = {
    "image": {"repository": "example.org/hearth", "tag": "1.2.0"},
    "publicUrl": "https://chat.example.org:8443",
    "trustedProxies": ["10.42.0.0/16", "fd00::/8"],
}
CLUSTER = {"cluster": {"enabled": True}, "existingSecret": "keys"}
SECRETS = {
    "keys": {
        "HEARTH_CLUSTER_KEY": "a" * 64,
        "HEARTH_STORAGE_MESSAGES": "cassandra://db/hearth",
        "HEARTH_STORAGE_FILES": "s3://hearth",
        "HEARTH_STORAGE_S3_KEY_ID": "hearth",
        "HEARTH_STORAGE_S3_SECRET": "a-long-password",
    },
    "database": {"uri": "postgresql://db/hearth"},
}
FIELDS = {
    "metadata.name": "chat-hearth-1",
    "spec.nodeName": "node7",
    "status.podIP": "10.42.1.5",
    "status.hostIP": "203.0.113.7",
}


def helm(values: dict[str, Any], *arguments: str) -> subprocess.CompletedProcess[str]:
    options = "--values=-", "--kube-version=1.30.0"
    command = require_program("helm", HELM_DIR), *arguments, ROOT / "packaging/helm", *options
    text = json.dumps(REQUIRED | values)
    return subprocess.run(command, input=text, capture_output=True, text=True)


def render(values: dict[str, Any]) -> dict[str, Any]:
    """Return the objects by `KIND/NAME`."""
    for arguments in ("lint", "--strict"), ("template", "chat"):
        done = helm(values, *arguments)
        assert done.returncode == 0, done.stdout + done.stderr
    objects = filter(None, yaml.safe_load_all(done.stdout))
    return {f"{each['kind']}/{each['metadata']['name']}": each for each in objects}


def get_container(objects: dict[str, Any]) -> dict[str, Any]:
    return objects["StatefulSet/chat-hearth"]["spec"]["template"]["spec"]["containers"][0]


def test_one_server_gets_its_settings_unchanged() -> None:
    env = {
        "HEARTH_SERVER_NAME": 'Save $$: "$(POD_NAME)"',
        "HEARTH_MEDIA_FILE_BYTES": 524_288_000,
        "HEARTH_PREVIEWS_ENABLED": False,
    }
    objects = render({"env": env, "voice": {"port": 9000, "processes": 2}})
    assert {name.partition("/")[0] for name in objects} == {"StatefulSet", "Service", "Ingress"}
    assert objects["Ingress/chat-hearth"]["spec"]["rules"][0]["host"] == "chat.example.org"
    container = get_container(objects)
    assert [port.get("hostPort") for port in container["ports"]] == [None, 9000, 9001]
    config = load(environ=resolve_environment(container, FIELDS, SECRETS.__getitem__))
    assert [config.server.name, config.media.file_bytes, config.previews.enabled] == [*env.values()]
    assert [address.host for address in config.voice.addresses] == ["203.0.113.7"]
    assert config.cluster.address is None


def test_each_pod_of_a_cluster_has_its_own_addresses() -> None:
    voice = {"expose": "LoadBalancer", "addresses": ["$(POD_NAME).example.org"]}
    env = {"HEARTH_STORAGE_METADATA": {"secretKeyRef": {"name": "database", "key": "uri"}}}
    objects = render(CLUSTER | {"voice": voice, "env": env})
    config = load(environ=resolve_environment(get_container(objects), FIELDS, SECRETS.__getitem__))
    assert (config.cluster.name, config.cluster.address) == ("chat-hearth-1", "10.42.1.5:7000")
    assert [address.host for address in config.voice.addresses] == ["chat-hearth-1.example.org"]
    for pod in "chat-hearth-0", "chat-hearth-1", "chat-hearth-2":
        assert [*objects[f"Service/{pod}-voice"]["spec"]["selector"].values()] == [pod]


def test_only_a_cluster_takes_pods_out_of_service() -> None:
    """An ingress on the same machine reacts too quickly to show that the delay is missing."""
    single, node = get_container(render({})), get_container(render(CLUSTER))
    assert "lifecycle" not in single
    assert single["readinessProbe"]["httpGet"]["path"] == "/healthz"
    assert node["lifecycle"]["preStop"]["sleep"]["seconds"] >= 5
    assert node["readinessProbe"]["httpGet"]["path"] == "/readyz?role=rest"


def test_a_pod_in_maintenance_gets_no_probes_or_requests() -> None:
    container = get_container(render(CLUSTER | {"maintenance": True}))
    assert container.keys().isdisjoint({"ports", "startupProbe", "livenessProbe", "readinessProbe"})


def test_the_prometheus_operator_gets_the_shipped_rules() -> None:
    rules = RULES_FILE.read_text()
    monitoring = {"podMonitor": True, "rules": rules, "labels": {"release": "metrics"}}
    objects = render({"existingSecret": "keys", "monitoring": monitoring})
    assert objects["PrometheusRule/chat-hearth"]["spec"] == yaml.safe_load(rules)
    monitor = objects["PodMonitor/chat-hearth"]
    assert monitor["metadata"]["labels"]["release"] == "metrics"
    assert monitor["spec"]["selector"] == objects["StatefulSet/chat-hearth"]["spec"]["selector"]


@pytest.mark.parametrize(
    ("values", "error"),
    [
        ({"image": {}}, "Set image.repository"),
        ({"image": {"repository": "hearth"}}, "Set image.tag"),
        ({"publicUrl": "chat.example.org"}, "Set publicUrl"),
        ({"publicUrl": "https://example.org/chat"}, "without a path"),
        ({"trustedProxies": []}, "Set trustedProxies"),
        ({"replicaCount": 3}, "replicaCount"),
        ({"cluster": {"enabled": True}}, "set existingSecret"),
        ({"monitoring": {"podMonitor": True}}, "needs a token"),
        ({"monitoring": {"rules": "alerts.yaml"}}, "--set-file"),
        ({"voice": {"expose": "NodePort"}}, "hostPort"),
        ({"voice": {"expose": "LoadBalancer"}}, "Set voice.addresses"),
        (CLUSTER | {"voice": {"addresses": ["203.0.113.7"]}}, "each pod needs its own"),
        ({"env": {"HEARTH_HTTP_PUBLIC_URL": "https://example.org"}}, "see the value publicUrl"),
        ({"env": {"HEARTH_MAIL_PASSWORD": "hunter2"}}, "is a secret"),
        ({"env": {"HEARTH_OUTSIDE_PROXY": "http://ann:hunter2@proxy"}}, "is a secret"),
        ({"env": {"HEARTH_MEDIA_STICKER_PACKS": 2**60 + 1}}, "HEARTH_MEDIA_STICKER_PACKS"),
    ],
)
def test_a_bad_value_is_explained(values: dict[str, Any], error: str) -> None:
    done = helm(values, "template", "chat")
    assert done.returncode == 1
    assert error in done.stderr
    assert "hunter2" not in done.stderr
