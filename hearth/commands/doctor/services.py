"""Doctor checks for email, push, GIF search and the configured storage servers."""

import asyncio

from hearth.commands.doctor import push
from hearth.commands.doctor.findings import Finding
from hearth.config import Config


def check_mail(config: Config) -> list[Finding]:
    """Connect and log in to the SMTP server, without sending anything."""
    if config.mail.server is None:
        text = "Email is off, so alerts and password reset links are not emailed."
        remedy = "Set mail.server and mail.sender."
        return [Finding("mail", "warning", text, remedy, advice="mail")]
    from hearth.server.notifications.email import create_smtp_client

    server = create_smtp_client(config)
    assert server is not None
    test = "`hearth doctor mail ADDRESS` sends a test email."
    if fault := asyncio.run(server.check()):
        return [Finding("mail", "trouble", fault, f"After the change, {test}")]
    what = "the connection" if config.mail.user is None else "the login"
    findings = [Finding("mail", "ok", f"{server.endpoint} accepts {what}. {test}")]
    if config.http.public_url is None:
        text = "Links in emails may not open on other machines."
        findings.append(Finding("links", "warning", text, "Set http.public_url."))
    return findings


def check_push(config: Config) -> list[Finding]:
    """Check the push settings without sending anything. The TLS check reports missing HTTPS."""
    from hearth.server.notifications.push import get_push_contact

    contact = push.check_contact(get_push_contact(config))
    return [*contact, *push.check_account(config)]


def check_gifs(config: Config) -> list[Finding]:
    """Check the GIF settings, without contacting the provider."""
    if not (config.gifs.client_key or config.gifs.api_key):
        return []
    from hearth.server.runtime_settings import build_runtime_settings

    name = build_runtime_settings(config, b"").gif_provider
    if name is None:
        text = "GIF search has a key, but is off because the provider's links get no previews."
        remedy = "Check previews.enabled and previews.refused_domains."
        return [Finding("gifs", "warning", text, remedy)]
    if config.gifs.client_key:
        return [Finding("gifs", "ok", f"Browsers contact {name} once the member has agreed.")]
    text = f"This server proxies searches and stores GIFs, which needs {name}'s approval."
    remedy = "Unless you have it, set gifs.client_key instead of gifs.api_key."
    return [Finding("gifs", "warning", text, remedy)]


def check_postgres(config: Config) -> list[Finding]:
    """Check the PostgreSQL database, if there is one."""
    if config.storage.metadata is None:
        return []
    from hearth.commands.doctor.postgres import check_database

    return check_database(config.storage.metadata)


def check_cassandra(config: Config) -> list[Finding]:
    """Check the Cassandra keyspace, if there is one."""
    if config.storage.messages is None:
        return []
    from hearth.commands.doctor.cassandra import check_messages
    from hearth.store.messages.backend import read_keyspace_id

    known = read_keyspace_id(config.server.data)
    findings = check_messages(config.storage.messages, known)
    # A node without the role `jobs` keeps no messages, so no keyspace belongs to its directory.
    has_none = config.cluster.address is not None and not known
    return [finding for finding in findings if not (has_none and finding.subject == "owner")]


def check_valkey(config: Config) -> list[Finding]:
    """Check Valkey or Redis, if there is one."""
    if config.storage.counters is None:
        return []
    from hearth.commands.doctor.valkey import check_counters

    return asyncio.run(check_counters(config))


def check_bucket(config: Config) -> list[Finding]:
    """Check the bucket, if there is one."""
    if config.storage.files == "disk":
        return []
    from hearth.commands.doctor.files import check_files

    return check_files(config)


def check_nodes(config: Config) -> list[Finding]:
    """Check the cluster, if this machine is a node of one."""
    if config.cluster.address is None:
        return []
    from hearth.commands.doctor.cluster import check_cluster

    return check_cluster(config)
