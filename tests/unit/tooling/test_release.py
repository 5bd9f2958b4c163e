"""The container files, the chart and the workflow match the product, and `make dist` adapts."""

import json
import re
import tarfile
from contextlib import nullcontext
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
import yaml

from hearth import __version__
from hearth.cli import main
from hearth.config import SECTIONS, env_var_name, load
from hearth.config.load import SECRET_SETTINGS
from tests.support.paths import ROOT

PACKAGING = ROOT / "packaging"
SETTINGS = {
    env_var_name(name, key)
    for name, section in SECTIONS.items()
    for key in section.__struct_fields__
}


@pytest.fixture(autouse=True)
def release_package(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(PACKAGING)


@pytest.fixture
def image(tmp_path: Path) -> dict[str, Any]:
    """Return the runtime configuration of the image that `make dist` builds."""
    base = import_module("release.base")
    build = base.Build(base.ARCHITECTURES["amd64"], __version__, 0, tmp_path, True)
    return import_module("release.image").image_config(build, "")["config"]


@pytest.fixture
def service() -> dict[str, Any]:
    return yaml.safe_load((PACKAGING / "compose.yaml").read_text())["services"]["hearth"]


def health_options(image: dict[str, Any]) -> dict[str, str | int]:
    """Return the health check's timing in Compose's notation."""
    check = image["Healthcheck"]
    durations = {"interval": "Interval", "timeout": "Timeout", "start_period": "StartPeriod"}
    seconds = {name: f"{check[key] // 10**9}s" for name, key in durations.items()}
    return {**seconds, "retries": check["Retries"]}


def test_the_dockerfile_matches_the_released_image(image: dict[str, Any]) -> None:
    text = (PACKAGING / "Dockerfile").read_text().replace("\\\n", "")
    stage = dict(re.findall(r"^([A-Z]+) (.*)", text.rpartition("\nFROM ")[2], re.MULTILINE))
    assert stage["USER"] == image["User"]
    assert stage["WORKDIR"] == image["WorkingDir"]
    assert stage["ENV"].split() == image["Env"]
    assert stage["EXPOSE"].split() == [*image["ExposedPorts"]]
    assert json.loads(stage["VOLUME"]) == [*image["Volumes"]]
    assert json.loads(stage["ENTRYPOINT"]) == image["Entrypoint"]
    assert json.loads(stage["CMD"]) == image["Cmd"]
    flags, _, command = stage["HEALTHCHECK"].partition("CMD")
    assert ["CMD", *json.loads(command)] == image["Healthcheck"]["Test"]
    assert flags.split() == [
        f"--{name.replace('_', '-')}={value}" for name, value in health_options(image).items()
    ]


def test_compose_matches_the_image(service: dict[str, Any], image: dict[str, Any]) -> None:
    assert (PACKAGING / service["build"]["context"] / service["build"]["dockerfile"]).is_file()
    assert service["healthcheck"] == {"test": image["Healthcheck"]["Test"], **health_options(image)}
    assert service["healthcheck"]["test"][-1] in main.commands
    config = load(environ=dict(entry.split("=") for entry in image["Env"]))
    assert service["volumes"] == [f"data:{config.server.data}"]


def test_the_compose_cluster_has_valid_settings_that_match_its_network() -> None:
    text = re.sub(r"\$\{.*?\}", "a" * 64, (PACKAGING / "compose.cluster.yaml").read_text())
    nodes = [service for service in yaml.safe_load(text)["services"].values() if "build" in service]
    addresses = [f"{node['networks']['default']['ipv4_address']}:7000" for node in nodes]
    assert len({*addresses}) == 3
    for node, address in zip(nodes, addresses, strict=True):
        cluster = load(environ=node["environment"]).cluster
        assert cluster.address == address
        port = node["environment"]["HEARTH_HTTP_LISTEN"].rpartition(":")[2]
        assert node["ports"] == [f"127.0.0.1:{port}:{port}/{kind}" for kind in ("tcp", "udp")]


def test_compose_publishes_the_default_ports(service: dict[str, Any]) -> None:
    setup = load(environ={}).setup
    tcp = {f"{port}:{port}/tcp" for port in (setup.http_port, setup.https_port, setup.port)}
    udp = {f"{port}:{port}/udp" for port in (setup.https_port, setup.port)}
    assert {port.rpartition("}:")[2] for port in service["ports"]} == tcp | udp


@pytest.mark.parametrize(("version", "tag"), [("1.2.0", "latest"), ("1.3.0rc1+x", "1.3.0rc1-x")])
def test_the_compose_file_of_a_release_only_replaces_the_build(
    service: dict[str, Any], tmp_path: Path, version: str, tag: str
) -> None:
    registry = import_module("release.registry")
    registry.write_compose_files(registry.parse_name("ghcr.io/Ann/My_Chat"), version, tmp_path)
    released = yaml.safe_load((tmp_path / "compose.yaml").read_text())["services"]["hearth"]
    del service["build"]
    assert released == service | {"image": f"ghcr.io/ann/my_chat:${{IMAGE_TAG:-{tag}}}"}


@pytest.mark.parametrize("name", ["hearth", "ghcr.io/a/b:1.0", "https://ghcr.io/a/b", "ghcr.io/a/"])
def test_an_image_name_has_a_registry_and_no_tag(name: str) -> None:
    with pytest.raises(import_module("release.base").BuildError, match="REGISTRY/OWNER/NAME"):
        import_module("release.registry").parse_name(name)


def test_compose_waits_for_a_shutdown_as_long_as_systemd(service: dict[str, Any]) -> None:
    seconds = service["stop_grace_period"].removesuffix("s")
    assert f"\nTimeoutStopSec={seconds}\n" in (PACKAGING / "hearth.service").read_text()


def test_the_chart_waits_for_a_shutdown_as_long_as_compose(service: dict[str, Any]) -> None:
    seconds = service["stop_grace_period"].removesuffix("s")
    template = (PACKAGING / "helm/templates/statefulset.yaml").read_text()
    assert f" terminationGracePeriodSeconds: {seconds}\n" in template


@pytest.mark.parametrize(
    ("version", "semver"),
    [("1.2.10", "1.2.10"), ("1.3.0.dev0", "1.3.0-dev.0"), ("1.3.0rc1+x1", "1.3.0-rc.1+x1")],
)
def test_the_chart_of_a_release_has_its_version_and_image(
    tmp_path: Path, version: str, semver: str
) -> None:
    import_module("release.chart").write(version, 0, "ghcr.io/ann/chat", tmp_path)
    with tarfile.open(tmp_path / f"hearth-{version}-chart.tgz") as archive:
        chart = yaml.safe_load(archive.extractfile("hearth/Chart.yaml"))
        values = yaml.safe_load(archive.extractfile("hearth/values.yaml"))
    assert (chart["version"], chart["appVersion"]) == (semver, version.replace("+", "-"))
    assert values["image"]["repository"] == "ghcr.io/ann/chat"


def test_the_chart_refuses_each_secret_setting_in_its_values() -> None:
    checks = (PACKAGING / "helm/templates/_checks.tpl").read_text()
    (pattern,) = re.findall(r'\$secret := "(.*)"', checks)
    secrets = {env_var_name(*setting) for setting in SECRET_SETTINGS}
    assert {name for name in SETTINGS if re.match(pattern, name)} <= secrets
    assert {name for name in secrets if not re.match(pattern, name)} == {
        # A public key and a path.
        "HEARTH_BACKUPS_PUBLIC_KEYS",
        "HEARTH_BACKUPS_SFTP_KEY",
        # The chart refuses a URL only if it has a password.
        "HEARTH_OUTSIDE_PROXY",
        "HEARTH_UPDATES_URL",
    }


@pytest.mark.parametrize(
    "path",
    [
        "packaging/compose.yaml",
        "packaging/helm/values.yaml",
        "packaging/helm/templates/_checks.tpl",
        "packaging/helm/templates/_helpers.tpl",
        "docs/install/docker.md",
        "docs/install/kubernetes.md",
    ],
)
def test_environment_variables_are_settings(path: str) -> None:
    used = set(re.findall(r"HEARTH_\w+", (ROOT / path).read_text()))
    used -= {"HEARTH_SECTION_KEY"}
    assert used
    assert used <= SETTINGS


def test_the_workflow_releases_every_architecture_with_an_update_url() -> None:
    jobs = yaml.safe_load((ROOT / ".github/workflows/release.yml").read_text())["jobs"]
    (step,) = (step for step in jobs["build"]["steps"] if "make dist" in step.get("run", ""))
    assert f"ARCH='{' '.join(import_module('release.base').ARCHITECTURES)}'" in step["run"]
    assert "github.repository" in step["env"]["RELEASE_URL"]
    push = yaml.safe_load((ROOT / ".github/workflows/publish.yml").read_text())["jobs"]["push"]
    assert push["steps"][-1]["env"]["RELEASE_IMAGE"] == step["env"]["RELEASE_IMAGE"]


@pytest.mark.parametrize("available", [[], ["amd64"], ["arm64"], ["amd64", "arm64"]])
def test_a_missing_compiler_is_only_an_error_for_a_requested_architecture(
    available: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    base, targets = import_module("release.base"), import_module("release.targets")
    for name in available:
        for tool in ("gcc", "strip"):
            (tmp_path / f"{base.ARCHITECTURES[name].triplet}-{tool}").touch(0o700)
    monkeypatch.setenv("PATH", str(tmp_path))

    selected, skipped = targets.select([], offline=True)

    assert [architecture.name for architecture in selected] == available
    assert skipped.keys() == base.ARCHITECTURES.keys() - available
    for name, reason in skipped.items():
        assert "apt-get install gcc" in reason
        with pytest.raises(base.BuildError, match="apt-get install gcc"):
            targets.select([name], offline=True)


@pytest.mark.parametrize(
    ("gone", "is_shipped"),
    [("linux-libc-dev", False), ("base-files", False), ("libc6-dev", True), ("libssl3", True)],
)
def test_only_a_shipped_package_needs_its_pinned_version(
    monkeypatch: pytest.MonkeyPatch, gone: str, is_shipped: bool
) -> None:
    debian = import_module("release.debian")
    architecture = debian.ARCHITECTURES["amd64"]
    pinned = debian.read_lock(architecture)
    newest = [each._replace(version="newer") for each in pinned]
    offered = newest + [each for each in pinned if each.name != gone]
    fetched: list[Any] = []
    apt = SimpleNamespace(offered=offered.copy, newest=newest.copy, download=fetched.extend)
    monkeypatch.setattr(debian, "_apt", lambda _: nullcontext(apt))
    monkeypatch.setattr(debian, "find_mismatches", debian.read_lock)
    if is_shipped:
        with pytest.raises(debian.BuildError, match=f"no longer offers {gone}"):
            debian.fetch(architecture, or_newest=False)
    else:
        debian.fetch(architecture, or_newest=False)
        assert len(fetched) == len(pinned)
        assert [each.name for each in fetched if each not in pinned] == [gone]
