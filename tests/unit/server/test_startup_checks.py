"""Startup checks: locks, network shares and certificate expiry."""

import errno
import fcntl
import logging
import os
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from hearth.core.ports.errors import StorageOpenError
from hearth.net.tls.certificate import CertificateError, ServerCertificate
from hearth.store.lock import AlreadyRunningError, lock_directory
from hearth.store.network_share import detect_network_share

# Locks


def test_a_second_process_is_rejected(tmp_path: Path) -> None:
    held = lock_directory(tmp_path)
    with pytest.raises(AlreadyRunningError, match="Another Hearth is running"):
        lock_directory(tmp_path)
    os.close(held)
    os.close(lock_directory(tmp_path))


@pytest.mark.parametrize("number", [errno.ENOLCK, errno.EOPNOTSUPP, errno.EIO])
def test_a_file_system_without_locks_is_reported(
    number: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """No file system of this machine lacks locks, so the test replaces the system call."""

    def flock(descriptor: int, operation: int) -> None:
        raise OSError(number, os.strerror(number))

    monkeypatch.setattr(fcntl, "flock", flock)
    with pytest.raises(StorageOpenError, match=r"lock cannot be locked: .* local disk"):
        lock_directory(tmp_path)


# Network shares

MOUNTS = r"""
22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw
30 22 0:40 / /srv/share rw - nfs4 nas:/data rw
31 30 0:41 / /srv/share/local rw - xfs /dev/sdb1 rw
32 22 0:42 / /mnt/my\040files rw - cifs //nas/files rw
33 22 0:43 / /over rw - ext4 /dev/sdc1 rw
34 22 0:44 / /over rw - nfs nas:/over rw
"""


@pytest.mark.parametrize(
    ("path", "found"),
    [
        ("/var/lib/hearth", None),
        ("/srv/share", "nfs4"),
        ("/srv/share/hearth/data", "nfs4"),
        ("/srv/share/local/data", None),
        ("/srv/shared", None),
        ("/mnt/my files/data", "cifs"),
        ("/over/data", "nfs"),
    ],
)
def test_a_network_share_is_found(path: str, found: str | None, tmp_path: Path) -> None:
    mounts = tmp_path / "mountinfo"
    mounts.write_text(MOUNTS.strip())
    assert detect_network_share(Path(path), mounts) == found


def test_a_local_disk_is_no_network_share(tmp_path: Path) -> None:
    assert detect_network_share(tmp_path) is None
    assert detect_network_share(tmp_path, tmp_path / "missing") is None


# Certificates

PASSWORD = b"a password"


def pair(folder: Path, name: str, days: float, password: bytes | None = None) -> tuple[Path, Path]:
    """Write a certificate that ends after `days`, and its key."""
    folder.mkdir(exist_ok=True)
    key = ec.generate_private_key(ec.SECP256R1())
    title = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
    now = datetime.now(UTC)
    created = (
        x509.CertificateBuilder()
        .subject_name(title)
        .issuer_name(title)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - timedelta(days=400))
        .not_valid_after(now + timedelta(days=days))
        .sign(key, hashes.SHA256())
    )
    sealed = (
        serialization.NoEncryption()
        if password is None
        else serialization.BestAvailableEncryption(password)
    )
    files = folder / f"{name}.pem", folder / f"{name}.key"
    files[0].write_bytes(created.public_bytes(serialization.Encoding.PEM))
    files[1].write_bytes(
        key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, sealed)
    )
    return files


@pytest.mark.parametrize(
    ("days", "said"),
    [(-1.0, "certificate expired"), (5.5, "certificate expires soon days=5"), (15.0, "")],
)
def test_expiring_certificates_are_reported(
    days: float, said: str, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    certificate = ServerCertificate(*pair(tmp_path, "one", days))
    with caplog.at_level(logging.WARNING):
        certificate.warn_if_expiring(datetime.now(UTC))
    assert caplog.text == "" if not said else said in caplog.text
    assert str(certificate.certificate) in caplog.text or not said


def test_certificate_errors_name_the_file(tmp_path: Path) -> None:
    one, key = pair(tmp_path, "one", 100)
    _, other = pair(tmp_path, "other", 100)
    _, sealed = pair(tmp_path, "sealed", 100, PASSWORD)
    text = tmp_path / "text"
    text.write_text("no PEM")
    broken = tmp_path / "broken"
    broken.write_text("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")
    missing = tmp_path / "missing"
    cases = [
        (missing, key, f"The certificate {missing} cannot be read: No such file"),
        (one, missing, f"The key {missing} cannot be read: No such file"),
        (text, key, f"The certificate {text} cannot be used: it is not a PEM file"),
        (broken, key, f"The certificate {broken} cannot be used"),
        (one, text, f"The key {text} cannot be used: it is not a PEM file"),
        (one, broken, f"The key {broken} cannot be used"),
        (one, other, f"The key {other} cannot be used: it does not match"),
        (one, sealed, f"The key {sealed} cannot be used: it has a password"),
    ]
    for certificate, secret, reported in cases:
        with pytest.raises(CertificateError) as found:
            ServerCertificate(certificate, secret)
        assert str(found.value).startswith(reported), found.value
