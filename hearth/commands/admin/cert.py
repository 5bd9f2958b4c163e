"""`hearth admin cert`: creates a CA and certificates for tests and local networks."""

import contextlib
import json
import socket
import time
from pathlib import Path

import click

from hearth.commands.admin.client import AdminClient, setup_command
from hearth.commands.file_ownership import preserve_ownership
from hearth.util.addresses import local_ipv4
from hearth.util.atomic_write import write_atomically
from hearth.util.hosts import has_labels, parse_ip


@click.command()
@click.option(
    "--name", "names", multiple=True, help="Additional host name or address. Can be repeated."
)
@setup_command
def cert(operator: AdminClient, names: tuple[str, ...]) -> None:
    """Create a certificate for tests and local networks."""
    folder = operator.config.server.data / "tls"
    known = [*dict.fromkeys([*names, *get_local_hosts()])]
    for name in names:
        if not _is_valid_host(name):
            raise click.ClickException(f"{name} is neither a host name nor an address.")
    try:
        with preserve_ownership(folder.parent):
            folder.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            folder.mkdir(mode=0o700, exist_ok=True)
            is_new_ca = _write_certificate(folder, known)
    except OSError as error:
        raise click.ClickException(f"{error.filename or folder}: {error.strerror}.") from None
    value = {
        "ca": str(folder / "ca.pem"),
        "certificate": str(folder / "certificate.pem"),
        "key": str(folder / "key.pem"),
        "names": known,
    }
    if operator.as_json:
        click.echo(json.dumps(value))
        return
    click.echo(
        f"Created {value['certificate']} for {', '.join(known)}.\n\n"
        "Settings that use it:\n"
        f'  [tls]\n  certificate = "{value["certificate"]}"\n  key = "{value["key"]}"\n\n'
        f"{'A new authority' if is_new_ca else 'The existing authority'} signed it. Clients"
        f" must trust {value['ca']}.\n"
        "  Debian:   copy it to /usr/local/share/ca-certificates/hearth.crt, then "
        "update-ca-certificates\n"
        "  Python:   SSL_CERT_FILE=ca.pem      Node: NODE_EXTRA_CA_CERTS=ca.pem      "
        "curl: --cacert ca.pem\n"
        "  Browsers: import it among the authorities that may identify websites\n"
        f"Keep {folder / 'ca.key'} secret. Anyone who has it can pose as any website to these"
        " clients."
    )


def get_local_hosts() -> list[str]:
    """Return localhost, and the name and addresses of this machine. Nothing is sent."""
    names = ["localhost", "127.0.0.1", "::1"]
    host = socket.gethostname()
    if _is_valid_host(host):
        names.append(host)
    names.append(local_ipv4())
    # Connecting a UDP socket only looks up the route.
    with contextlib.suppress(OSError), socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) as probe:
        probe.connect(("2001:db8::1", 9))
        names.append(probe.getsockname()[0].partition("%")[0])
    return [*dict.fromkeys(names)]


def _is_valid_host(name: str) -> bool:
    # Browsers reject a name such as web.1, but containers have them, and programs accept them.
    return parse_ip(name) is not None or has_labels(name.removeprefix("*."))


def _write_certificate(folder: Path, names: list[str]) -> bool:
    """Write the files, replacing older ones. Return whether the CA is new."""
    # Other commands do not need these modules.
    from hearth.net.tls.certificate import CertificateError
    from hearth.net.tls.local_ca import LocalCa

    file = folder / "ca.pem"

    def password() -> bytes:
        return click.prompt("Password of ca.key", hide_input=True, err=True).encode()

    try:
        known = LocalCa.read(file, password) if file.with_suffix(".key").exists() else None
    except CertificateError as error:
        raise click.ClickException(str(error)) from None
    # No name constraints: a later call can add any host, and clients must keep trusting the CA.
    authority = known or LocalCa.create(file, names[0], private_only=False)
    authority.renew_if_invalid(file, time.time())
    certificate, key = authority.issue(names)
    write_atomically(folder / "key.pem", key, make_dir=True)
    write_atomically(folder / "certificate.pem", certificate, 0o644, make_dir=True)
    return known is None
