"""A second real S3 server: SeaweedFS. Unlike nanio, it has CORS and names downloads."""

import base64
import hashlib
import json
import socket
import subprocess
import time
from http.client import HTTPConnection
from itertools import count
from pathlib import Path
from typing import Any

from hearth.core.messages.files.s3_signing import S3Signer
from hearth.store.files.bucket_location import BucketLocation
from tests.support.harness import POLL_INTERVAL_S, START_TIMEOUT_S, reserve_port
from tests.support.requirements import CACHE
from tests.support.services.s3 import KEY, SECRET

PROGRAM = CACHE / "seaweedfs-4.18" / "bin" / "weed"

_buckets = count()


class SeaweedServer:
    """The server. Each test uses a bucket of its own, which has no CORS rule at first."""

    def __init__(self, folder: Path) -> None:
        self.port = reserve_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.log = folder / "log"
        key = {"accessKey": KEY, "secretKey": SECRET}
        user = {"name": KEY, "credentials": [key], "actions": ["Admin", "Read", "Write", "List"]}
        (folder / "s3.json").write_text(json.dumps({"identities": [user]}))
        flags: dict[str, Any] = {
            "dir": folder,
            "ip": "127.0.0.1",
            "ip.bind": "127.0.0.1",
            "master.peers": "none",
            "master.telemetry": "false",
            "master.volumeSizeLimitMB": 64,
            "volume.max": 500,
            "volume.minFreeSpace": 0,
            "s3.config": folder / "s3.json",
            "s3.port": self.port,
            "s3.port.iceberg": 0,
            "s3.allowedOrigins": "https://nowhere.invalid",
        }
        for part in ("master", "volume", "filer", "s3"):
            flags.setdefault(f"{part}.port", reserve_port())
            flags[f"{part}.port.grpc"] = reserve_port()
        self._ports = [value for name, value in flags.items() if "port" in name]
        command = [str(PROGRAM), "server", "-s3", *(f"-{k}={v}" for k, v in flags.items())]
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, cwd=folder)
        end = time.monotonic() + 4 * START_TIMEOUT_S
        while time.monotonic() < end and self.process.poll() is None:
            try:
                socket.create_connection(("127.0.0.1", self.port), 1).close()
                # Early writes can wait for a quarter of a minute, longer than Hearth does.
                bucket = self.place().bucket
                for name in "abc":
                    self._put(f"/{bucket}/{name}", {}, name)
                return
            except OSError:
                time.sleep(5 * POLL_INTERVAL_S)
        self.kill()
        raise TimeoutError(self.log.read_text())

    def kill(self) -> None:
        """End the server."""
        self.process.kill()
        self.process.wait()
        for port in self._ports:
            for left in Path("/tmp").glob(f"seaweedfs-*-{port}.sock"):
                left.unlink(missing_ok=True)

    def place(self) -> BucketLocation:
        """Return a location in a new bucket."""
        bucket = f"files-{next(_buckets)}"
        self._put(f"/{bucket}", {}, "")
        return BucketLocation(bucket, "den", self.url, "us-east-1", KEY, SECRET)

    def set_cors(self, place: BucketLocation, advice: str) -> None:
        """Set the rule that a remedy of `hearth doctor files` names."""
        (rule,) = json.loads(advice.split("'")[1])["CORSRules"]
        fields = "".join(
            f"<Allowed{name}>{item}</Allowed{name}>"
            for name in ("Origin", "Method", "Header")
            for item in rule[f"Allowed{name}s"]
        )
        text = f"<CORSConfiguration><CORSRule>{fields}</CORSRule></CORSConfiguration>"
        self._put(f"/{place.bucket}", {"cors": ""}, text)

    def _put(self, path: str, query: dict[str, str], text: str) -> None:
        url = S3Signer(self.url, "us-east-1", KEY, SECRET).presign(
            "PUT", path, int(time.time()), 600, query
        )
        digest = base64.b64encode(hashlib.md5(text.encode(), usedforsecurity=False).digest())
        connection = HTTPConnection("127.0.0.1", self.port, timeout=START_TIMEOUT_S)
        try:
            connection.request(
                "PUT", url.removeprefix(self.url), text, {"Content-MD5": digest.decode()}
            )
            reply = connection.getresponse()
            assert reply.status == 200, reply.read()
        finally:
            connection.close()
