"""A server runs unattended for 90 simulated days, and each job does what its schedule promises."""

import calendar
import re
import socket
from collections.abc import AsyncIterator
from datetime import date, datetime, time, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

import aiohttp
import msgspec
import pytest
from cryptography import x509

from hearth.commands.doctor.backups import evaluate_backups
from hearth.config.derived import ISSUED_CERT_FILE
from hearth.config.sections import BackupsConfig
from hearth.core.backups.retention import BackupRecord
from hearth.net.rest.trust_page import CA_FILE
from hearth.net.tls.local_ca import CERT_VALIDITY_DAYS, LocalCa, format_fingerprint
from hearth.net.tls.validity import Validity
from hearth.store.backups import age
from tests.support.fork_server import override_constants
from tests.support.harness import WAIT_TIMEOUT_S, Client, wait_until
from tests.support.integration.tls import careless, store
from tests.support.services.smtp import Mailbox, link_in, mailbox, text_of
from tests.support.simulated_time import SimulatedServer
from tests.support.variants import variants

DAYS = 90
DAY_S = 86_400
HOST = "127.0.0.1"
PASSWORD = "correct horse battery"

SERVER_ZONE, READER_ZONE = ZoneInfo("Europe/Berlin"), ZoneInfo("America/New_York")
"""Their clocks change on different days: March 28 and 14, and October 31 and November 7."""

BACKUP_TIME = time(2, 30)
"""In Berlin, this time is skipped in spring, and comes twice in fall."""

RENEWAL_DAY = 45

KEPT = {
    # The last of each month, four weeks and seven days.
    "2027-02-01": "02-28 03-31 04-11 04-18 04-25 04-26 04-27 04-28 04-29 04-30 05-01 05-02",
    "2027-09-01": "09-30 10-31 11-14 11-21 11-24 11-25 11-26 11-27 11-28 11-29 11-30",
}
"""The backups that remain at the end, by the first day."""


def at(day: date, clock: time, zone: ZoneInfo) -> float:
    return datetime.combine(day, clock, zone).timestamp()


def store_old_certificate(data: Path, renewal: float) -> x509.Certificate:
    """Store a CA, and a certificate whose lifetime is half over at `renewal`. Return the root."""
    authority = LocalCa.create(data / CA_FILE, HOST)
    half_s = CERT_VALIDITY_DAYS * DAY_S / 2
    pems = authority.issue([HOST], Validity(renewal - half_s, renewal + half_s))
    store(
        data, f"Issued by {format_fingerprint(authority.certificate)}\n".encode() + b"".join(pems)
    )
    (data / ISSUED_CERT_FILE).chmod(0o600)
    return authority.certificate


def served_certificate(server: SimulatedServer) -> x509.Certificate:
    with (
        socket.create_connection((HOST, server.port), WAIT_TIMEOUT_S) as plain,
        careless().wrap_socket(plain) as sock,
    ):
        return x509.load_der_x509_certificate(sock.getpeercert(binary_form=True) or b"")


async def request(user: Client, method: str, path: str, body: dict[str, str]) -> None:
    """Use a new connection, because the server closes an idle one when time passes."""
    async with aiohttp.ClientSession(connector=aiohttp.TCPConnector(ssl=False)) as user.session:
        response = await user.call(method, path, json=body)
    assert response.status < 300, response.body


async def subscribe(user: Client, box: Mailbox) -> None:
    """Give a user a verified address and a daily digest."""
    await request(user, "PATCH", "/users/@me", {"email": "bob@mail.test", "password": PASSWORD})
    token = link_in(await box.next("")).partition("=")[2]
    await request(user, "POST", "/auth/verify", {"token": token})
    daily = {"mail": "daily", "time_zone": READER_ZONE.key}
    await request(user, "PATCH", "/users/@me/notification-preferences", daily)


async def run_past(server: SimulatedServer, day: date, due: float) -> None:
    """Run until just after `due`. On Sundays, when clocks change, give an early run its chance."""
    if day.weekday() == calendar.SUNDAY:
        await server.run_until(due - 61)
    await server.run_until(due + 1)


def read_backups(place: Path) -> list[BackupRecord]:
    files = place.glob("backups/20*.json")
    records = [msgspec.json.decode(file.read_bytes(), type=BackupRecord) for file in files]
    return sorted(records, key=lambda record: record.made_at)


@pytest.fixture
async def box() -> AsyncIterator[Mailbox]:
    async with mailbox() as running:
        yield running


@pytest.mark.parametrize("start", variants(*KEPT))
async def test_ninety_days(tmp_path: Path, box: Mailbox, start: str) -> None:
    days = [date.fromisoformat(start) + timedelta(number) for number in range(DAYS + 1)]
    data, place = tmp_path / "data", tmp_path / "place"
    data.mkdir(mode=0o700)
    root = store_old_certificate(data, at(days[RENEWAL_DAY], time(0), SERVER_ZONE))
    server = SimulatedServer(
        data,
        TZ=SERVER_ZONE.key,
        HEARTH_TLS_NAMES=HOST,
        HEARTH_BACKUPS_PLACE=str(place),
        HEARTH_BACKUPS_PUBLIC_KEYS=age.derive_public_key(age.generate_private_key()),
        HEARTH_BACKUPS_AT=f"{BACKUP_TIME:%H:%M}",
        HEARTH_MAIL_SERVER=HOST,
        HEARTH_MAIL_PORT=str(box.port),
        HEARTH_MAIL_TLS="none",
        HEARTH_MAIL_SENDER="hearth@mail.test",
        HEARTH_BACKUPS_EXTERNAL="true",  # The destination is on the same disk.
        # These three jobs start child processes, which makes a daily run too slow for a test.
        HEARTH_BACKUPS_LOCAL="false",
        HEARTH_STORAGE_COMPACT_HOURS="168",
        **override_constants({"hearth.server.storage.integrity.CHECK_INTERVAL_S": 7 * DAY_S}),
    ).boot(at(days[0], time(18), SERVER_ZONE))

    def count_backups() -> int:
        return server.log.read_text().count("backup uploaded")

    backups: list[BackupRecord] = []
    certificates: list[x509.Certificate] = []
    try:
        ann, bob = server.create_user("ann"), server.create_user("bob", PASSWORD)
        guild, channel = server.guild("Den", "ann")
        server.join(guild, "bob")
        await subscribe(bob, box)
        await wait_until(lambda: count_backups() == 1)  # The first one doesn't wait.

        for number, day in enumerate(days[1:], 1):
            text = {"content": f"<@{bob.id}> news of day {number}."}
            await request(ann, "POST", f"/channels/{channel}/messages", text)
            await run_past(server, day, at(day, BACKUP_TIME, SERVER_ZONE))
            await wait_until(lambda: count_backups() > number)  # noqa: B023
            backups.append(read_backups(place)[-1])
            digest_at = at(day, time(8), READER_ZONE)
            await run_past(server, day, digest_at)
            await wait_until(lambda: len(box.letters) >= number)  # noqa: B023
            certificates.append(served_certificate(server))
            assert not Validity.of(certificates[-1]).ends_soon(digest_at)
    finally:
        assert server.stop() == 0

    log = server.log.read_text()
    assert not re.findall(r".*(?:Z warning|Z error|Traceback).*", log)

    # One backup a day, at 2:30 local time, and a test restore every week.
    assert count_backups() == DAYS + 1
    for day, backup in zip(days[1:], backups, strict=True):
        due = "03:30" if day == date(2027, 3, 28) else "02:30"
        assert f"{backup.made_at.astimezone(SERVER_ZONE):%F %R}" == f"{day} {due}"
    tested = [backup.made_at.date() for backup in backups if backup.is_verified]
    assert tested == days[8::7]
    kept = read_backups(place)
    assert " ".join(f"{backup.made_at:%m-%d}" for backup in kept) == KEPT[start]
    assert len([*place.glob("backups/*.age")]) == len(kept)
    findings = evaluate_backups(BackupsConfig(), kept, at(days[-1], time(23), SERVER_ZONE))
    assert {finding.state for finding in findings} == {"ok"}

    # One digest a day, at 8:00 in the reader's zone, with that day's mention.
    sent = [letter["Date"].datetime.astimezone(READER_ZONE) for letter in box.letters]
    assert [f"{each:%F %R}" for each in sent] == [f"{day} 08:00" for day in days[1:]]
    assert len({each.utcoffset() for each in sent}) == 2
    for number, letter in enumerate(box.letters, 1):
        assert re.findall(r"news of day (\d+)", text_of(letter)) == [str(number)]

    # One renewal, on its day, by the CA that devices trust.
    old, new = certificates[0], certificates[-1]
    assert old != new
    assert certificates == [old] * (RENEWAL_DAY - 1) + [new] * (DAYS + 1 - RENEWAL_DAY)
    new.verify_directly_issued_by(root)
    assert new.not_valid_before_utc.date() == days[RENEWAL_DAY - 1]

    # These jobs count from their last run, so the simulation's long steps delay them a little.
    assert log.count("data compacted") in (12, 13)
    assert log.count("checking the stores reason=schedule") in (11, 12)
