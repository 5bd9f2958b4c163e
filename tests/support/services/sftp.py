"""An SSH server on this machine, whose SFTP part is the real `sftp-server` of OpenSSH."""

import asyncio
from asyncio.subprocess import PIPE
from contextlib import suppress
from pathlib import Path
from typing import Any, Self

import asyncssh

from tests.support.requirements import missing, slow_only

PROGRAM = "/usr/lib/openssh/sftp-server"
USER = "backup"


class SftpServer:
    """The server, while it is entered. `home` is the home folder of its user."""

    def __init__(self, home: Path) -> None:
        slow_only("openssh-sftp-server")
        if not Path(PROGRAM).exists():
            missing("openssh-sftp-server")
        self.home, self.key = home, home.with_name("sftp_key")
        home.mkdir()
        self.logins = 0
        self.password: str | None = None
        """The password that the user may give in place of the key."""
        self.cut_after_bytes = 1 << 60
        """Bytes from a client after which its connection breaks."""
        self.cuts: list[int] = []
        """The same for each of the next connections only."""
        self.file_blocks = "unlimited"
        """Size at which a file cannot grow, in blocks of 512 bytes."""
        self._host_key = asyncssh.generate_private_key("ssh-ed25519")
        self._user_key = asyncssh.generate_private_key("ssh-ed25519")
        self._user_key.write_private_key(self.key)
        self._sessions: set[asyncio.Task[None]] = set()

    async def __aenter__(self) -> Self:
        outer = self

        class Session(asyncssh.SSHServerSession[bytes]):
            def connection_made(self, chan: Any) -> None:
                self.channel, self.received = chan, asyncio.Queue[bytes]()

            def subsystem_requested(self, subsystem: str) -> bool:
                outer._sessions.add(asyncio.create_task(outer._serve(self.channel, self.received)))
                return subsystem == "sftp"

            def data_received(self, data: bytes, datatype: Any) -> None:
                self.received.put_nowait(data)

            def connection_lost(self, exc: Exception | None) -> None:
                self.received.put_nowait(b"")

        class Server(asyncssh.SSHServer):
            def begin_auth(self, username: str) -> bool:
                outer.logins += 1
                return True

            def password_auth_supported(self) -> bool:
                return outer.password is not None

            def validate_password(self, username: str, password: str) -> bool:
                return (username, password) == (USER, outer.password)

            def session_requested(self) -> Session:
                return Session()

        self._listener = await asyncssh.listen(
            "127.0.0.1",
            0,
            server_factory=Server,
            server_host_keys=[self._host_key],
            authorized_client_keys=asyncssh.import_authorized_keys(
                self._user_key.export_public_key().decode()
            ),
            encoding=None,
        )
        return self

    async def __aexit__(self, *_: object) -> None:
        self._listener.close()
        await self._listener.wait_closed()
        await asyncio.gather(*self._sessions)

    def settings(self, path: str = "/~/hearth") -> dict[str, Any]:
        """Return the keys of `[backups]` for a folder of this server."""
        return {
            "place": f"sftp://{USER}@127.0.0.1:{self._listener.get_port()}{path}",
            "sftp_key": self.key,
            "sftp_host_keys": (self._host_key.get_fingerprint(),),
        }

    async def _serve(self, channel: Any, received: asyncio.Queue[bytes]) -> None:
        script = f"trap '' XFSZ; ulimit -f {self.file_blocks}; exec {PROGRAM}"
        process = await asyncio.create_subprocess_exec(
            "sh", "-c", script, stdin=PIPE, stdout=PIPE, cwd=self.home
        )
        assert process.stdin is not None

        async def answer() -> None:
            assert process.stdout is not None
            while piece := await process.stdout.read(1 << 20):
                with suppress(BrokenPipeError):
                    channel.write(piece)

        answering = asyncio.create_task(answer())
        left = self.cuts.pop(0) if self.cuts else self.cut_after_bytes
        while piece := await received.get():
            if (left := left - len(piece)) < 0:
                channel.get_connection().abort()
                break
            process.stdin.write(piece)
        process.stdin.close()
        await answering
        await process.wait()
