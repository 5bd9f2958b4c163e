"""Wires network namespaces as packaging/compose.bot.yaml wires its containers."""

import subprocess
import sys
from pathlib import Path

import yaml

from tests.support.cli import hearth
from tests.support.cluster.namespaces import NetworkNamespace
from tests.support.conformance.sandbox import BotSandbox, Program
from tests.support.paths import ROOT
from tests.support.requirements import require_program

SERVICES = yaml.safe_load((ROOT / "packaging/compose.bot.yaml").read_text())["services"]
RELAY_IP, BOT_IP = "192.0.2.1", "192.0.2.2"


class ComposeProject:
    """The bot reaches only the relay, and a hosts file stands in for the engine's DNS."""

    def __init__(self, stage: BotSandbox) -> None:
        self._stage, self._volume = stage, stage.folder / "volume"
        self._bot = NetworkNamespace(stage.machine)
        link = f"link add eth0 type veth peer name eth0 netns {self._bot.pid}\n"
        for machine, first, ip in (stage.machine, link, RELAY_IP), (self._bot, "", BOT_IP):
            script = f"{first}address add {ip}/24 dev eth0\nlink set eth0 up\n"
            command = *machine.enter(), require_program("ip"), "-batch", "-"
            subprocess.run(command, input=script, text=True, check=True)
        aliases = " ".join(SERVICES["relay"]["networks"]["default"]["aliases"])
        (hosts := stage.folder / "hosts").write_text(f"{RELAY_IP} {aliases}\n{BOT_IP} bot\n")
        mount = 'mount -n --bind "$0" /etc/hosts && exec "$@"'
        self._with_hosts = "unshare", "--mount", "sh", "-c", mount, hosts

    async def start_relay(self) -> Program:
        """Start the relay, and run its health check."""
        values = {"https://chat.example.org": self._stage.server.url, "/data": self._volume}
        args = [values.get(arg, arg) for arg in SERVICES["relay"]["command"].split()]
        relay = self._stage.start(*self._with_hosts, sys.executable, "-m", "hearth", *args)
        await relay.prints("Relaying")
        _, *check = SERVICES["relay"]["healthcheck"]["test"]
        await self._stage.start(sys.executable, "-m", *check).ends()
        return relay

    def start_bot(self, *command: str | Path, stranger: bool = False) -> Program:
        """Start a program in the bot's namespace, or as a `stranger` with another address."""
        variables = SERVICES["bot"]["environment"].items()
        env = {name: value.replace("/relay", str(self._volume)) for name, value in variables}
        stand_in = hearth("bot", "token", DISCORD_TOKEN=self._stage.bot.token).stdout.strip()
        env["DISCORD_TOKEN"] = env["BOT_TOKEN"] = stand_in
        enter = () if stranger else ("nsenter", "-n", "-t", str(self._bot.pid))
        return self._stage.start(*enter, *self._with_hosts, *command, **env)

    def close(self) -> None:
        self._bot.close()
