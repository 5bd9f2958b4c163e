"""A container host with Kubernetes' control plane, an ingress, and a cluster's storage engines."""

import shutil
import time
from contextlib import AbstractContextManager, ExitStack, closing
from pathlib import Path
from typing import Any

import yaml

from hearth import __version__
from hearth.store.sql.migrate import load_migrations
from tests.packages.chroot import IMAGE, PACKAGES, Release
from tests.support.e2e.setup_page import DOMAIN
from tests.support.harness import Server
from tests.support.packages.engine import Engine
from tests.support.packages.guide import code_blocks
from tests.support.packages.home import Home, enter_network
from tests.support.packages.kubelet import POD_NETWORK, TOKEN, Kubelet
from tests.support.requirements import CACHE, HELM_DIR, require_program
from tests.support.services import cassandra, s3, valkey
from tests.support.services.postgres import PostgresServer
from tests.support.services.router import HOME

PAGE = "install/kubernetes.md"
NEXT_VERSION = "next"
"""The tag of an image that has one more migration."""

_KUBERNETES_DIR = CACHE / "kubernetes-1.34.3/bin"
_ENGINES = "192.168.77.20"


class Kubernetes:
    """Until `stack` closes, the test runs on the host, whose directory is `folder`."""

    def __init__(self, folder: Path, release: Release, stack: ExitStack) -> None:
        require_program("helm", HELM_DIR)
        require_program("kube-apiserver", _KUBERNETES_DIR)
        traefik = require_program("traefik", CACHE / "traefik-3.7.1/bin")
        self._stack, self._chart = stack, release.folder / f"hearth-{__version__}-chart.tgz"
        self.engine = engine = stack.enter_context(closing(Engine(folder)))
        self.home = Home(engine, stack)
        stack.enter_context(enter_network(Path(f"/proc/{engine.pid}")))
        engine.podman("load", "--input", release.file(".oci.tar"))
        engine.podman("tag", f"hearth:{__version__}", f"{IMAGE}:{__version__}")
        self._derive_next_image()
        script = Path(__file__).with_suffix(".sh")
        engine.shell(f"{script} {HOME} {TOKEN} {HELM_DIR} {_KUBERNETES_DIR} {traefik}")
        self.kubelet = stack.enter_context(closing(Kubelet(engine)))
        self.server = Server(self.kubelet.volume("data-hearth-0") / "hearth", port=80)
        """Reached through the ingress. Admin calls go to the first pod."""
        self.server.host = DOMAIN
        self.values: dict[str, Any] = yaml.safe_load(code_blocks("Install one server", PAGE)[0])
        self.values |= {"publicUrl": self.server.url, "trustedProxies": [POD_NETWORK]}
        self.values["ingress"] = {"tlsSecret": ""}
        self.values["env"] |= {"HEARTH_LIMITS_SCALE": 100, "HEARTH_PREVIEWS_ENABLED": False}

    def run(self, commands: str) -> str:
        """Run commands from the manual with the current `values`, and return their output."""
        (self.engine.directory / "values.yaml").write_text(yaml.safe_dump(self.values))
        commands = commands.replace("PREVIOUS_CHART", f"CHART --set image.tag={__version__}")
        return self.engine.shell(commands.replace("CHART", str(self._chart)))

    def on_laptop(self) -> AbstractContextManager[None]:
        """Return a context in which new connections come from another machine."""
        return enter_network(Path(f"/proc/{self.home.laptop.pid}"))

    def read_logs(self) -> str:
        """Return the logs of all pods so far."""
        files = sorted(self.engine.directory.glob("pod-*.log"))
        return "\n".join(f"{file.name}:\n{file.read_text()}" for file in files)

    def start_engines(self) -> dict[str, str]:
        """Start empty storage engines, and return their settings."""
        folder, stack = self.engine.directory, self._stack
        # The engines of tests listen on loopback, and PostgreSQL accepts no other clients.
        self.engine.shell(f"""
            ip address add {_ENGINES}/24 dev eth0
            echo 1 > /proc/sys/net/ipv4/conf/all/route_localnet
            iptables -t nat -A PREROUTING -d {_ENGINES} -p tcp ! --dport 9042 -j DNAT --to 127.0.0.1
            iptables -t nat -A INPUT -d 127.0.0.1 -j SNAT --to 127.0.0.1
        """)
        cassandra.require_programs()
        (folder / "cassandra").mkdir()
        node = stack.enter_context(
            cassandra.start_node(folder / "cassandra", _ENGINES, 9042, 7100, [_ENGINES])
        )
        stack.callback(node.kill)
        postgres = PostgresServer()
        stack.callback(postgres.delete)
        counters = stack.enter_context(valkey.Valkey(folder))
        bucket = s3.S3Server(folder)
        stack.callback(bucket.kill)
        settings = s3.settings(bucket.place()) | {
            "HEARTH_STORAGE_METADATA": postgres.create(),
            "HEARTH_STORAGE_COUNTERS": valkey.address(counters.port),
            "HEARTH_STORAGE_MESSAGES": f"cassandra://{_ENGINES}/hearth",
        }
        while not cassandra.is_listening(9042, _ENGINES):
            assert node.poll() is None
            time.sleep(0.5)
        _create_keyspace(settings["HEARTH_STORAGE_MESSAGES"])
        return {name: value.replace("127.0.0.1", _ENGINES) for name, value in settings.items()}

    def lose_volume(self, pod: str) -> None:
        """Give the successor of a pod an empty volume. The pod itself keeps its mount."""
        volume = self.kubelet.volume(f"data-{pod}")
        shutil.move(volume, f"{volume}-lost")

    def _derive_next_image(self) -> None:
        migration = f"{len(load_migrations()) + 1:04}_next.sql"
        self.engine.shell(f"""
            podman create --name next --image-volume=ignore {IMAGE}:{__version__}
            folder=$(podman mount next)/usr/lib/hearth/{PACKAGES}/hearth/store/migrations
            echo 'CREATE TABLE next_version (id INTEGER);' > $folder/{migration}
            podman commit --quiet --pause=false next {IMAGE}:{NEXT_VERSION}
            podman rm next
        """)


def _create_keyspace(url: str) -> None:
    from hearth.store.cassandra.connection import CassandraConnection
    from hearth.store.cassandra.url import parse_cassandra_url

    with closing(CassandraConnection(parse_cassandra_url(url))) as connection:
        connection.execute_ddl(
            "CREATE KEYSPACE {} WITH replication ="
            " {{'class': 'SimpleStrategy', 'replication_factor': 1}}"
        )
