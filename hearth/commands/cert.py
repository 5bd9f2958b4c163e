"""`hearth admin cert`: certificates for tests and local networks, and their authority."""

import contextlib
import json
import socket
from pathlib import Path

import click

from hearth.commands.operator import Operator, by_first_operator
from hearth.commands.ownership import acting_for_owner
from hearth.edge.addresses import own_ipv4
from hearth.edge.hosts import address_of, has_labels
from hearth.edge.whole_files import replace_file


@click.command()
@click.option(
    "--name", "names", multiple=True, help="Additional host name or address. Can be repeated."
)
@by_first_operator
def cert(operator: Operator, names: tuple[str, ...]) -> None:
    """Create a certificate for tests and local networks."""
    folder = operator.config.server.data / "tls"
    known = [*dict.fromkeys([*names, *own_names()])]
    for name in names:
        if not _is_name(name):
            raise click.ClickException(f"{name} is neither a host name nor an address.")
    try:
        with acting_for_owner(folder.parent):
            folder.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            folder.mkdir(mode=0o700, exist_ok=True)
            made_ca = _make(folder, known)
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
        f"{'A new authority' if made_ca else 'The authority from before'} signed it. Clients"
        f" must trust {value['ca']}.\n"
        "  Debian:   copy it to /usr/local/share/ca-certificates/hearth.crt, then "
        "update-ca-certificates\n"
        "  Python:   SSL_CERT_FILE=ca.pem      Node: NODE_EXTRA_CA_CERTS=ca.pem      "
        "curl: --cacert ca.pem\n"
        "  Browsers: import it among the authorities that may identify websites\n"
        f"Keep {folder / 'ca.key'} secret. Anyone who has it can pose as any website to these"
        " clients."
    )


def own_names() -> list[str]:
    """Return localhost, and the name and addresses of this machine. Nothing is sent."""
    names = ["localhost", "127.0.0.1", "::1"]
    host = socket.gethostname()
    if _is_name(host):
        names.append(host)
    names.append(own_ipv4())
    # Connecting a UDP socket only looks up the route.
    with contextlib.suppress(OSError), socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) as probe:
        probe.connect(("2001:db8::1", 9))
        names.append(probe.getsockname()[0].partition("%")[0])
    return [*dict.fromkeys(names)]


def _is_name(name: str) -> bool:
    # Browsers refuse a name such as web.1, but containers have them, and programs accept them.
    return address_of(name) is not None or has_labels(name.removeprefix("*."))


def _make(folder: Path, names: list[str]) -> bool:
    """Write the files, replacing older ones. Return whether the authority is new."""
    # Other commands do not need these modules.
    from hearth.net.certificates.authority import Authority
    from hearth.net.tls import BadCertificate

    file = folder / "ca.pem"

    def password() -> bytes:
        return click.prompt("Password of ca.key", hide_input=True, err=True).encode()

    try:
        known = Authority.read(file, password) if file.with_suffix(".key").exists() else None
    except BadCertificate as error:
        raise click.ClickException(str(error)) from None
    # A later call can name any host, and clients must keep their trust.
    authority = known or Authority.create(file, names[0], private_only=False)
    certificate, key = authority.issue(names)
    replace_file(folder / "key.pem", key)
    replace_file(folder / "certificate.pem", certificate, 0o644)
    return known is None
