"""Running in a container: the health check and the setup link."""

import os
import signal
from pathlib import Path

from tests.support.cli import hearth
from tests.support.requirements import probe, require_program
from tests.support.setup_server import SetupServer


async def test_health_follows_the_server_through_setup_hang_and_crash(tmp_path: Path) -> None:
    server = SetupServer(tmp_path / "data").start()
    assert server.process is not None
    health = ("health", "--data", server.data)
    try:
        assert hearth(*health).returncode == 0
        # This switches to another port, with a certificate that no HTTP client would trust.
        assert (await server.choose("home", "127.0.0.1"))["state"] == "ready"
        assert hearth(*health).returncode == 0

        os.kill(server.process.pid, signal.SIGSTOP)
        hung = hearth(*health, "--timeout", "1")
        assert hung.returncode == 1
        assert "did not respond" in hung.stderr
    finally:
        server.kill()
    crashed = hearth(*health)
    assert crashed.returncode == 1
    assert "Connection refused" in crashed.stderr


def test_the_setup_link_points_to_the_container_host(tmp_path: Path) -> None:
    script = f'{require_program("ip")} link set lo up && exec "$@"'
    isolated = ("unshare", "--net", "--map-root-user", "sh", "-c", script, "sh")
    probe("a network namespace", *isolated, "true")
    server = SetupServer(tmp_path / "data", container="oci", HEARTH_VOICE_ADDRESSES="2001:db8::7")
    del server.env["HEARTH_SETUP_HOST"]
    server.prefix = isolated
    assert server.start().stop() == 0
    assert server.link.startswith(f"http://[2001:db8::7]:{server.setup_port}/setup#")
    assert "#claim=" not in server.log.read_text()  # That link only works inside the container.
