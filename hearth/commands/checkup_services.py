"""The findings of `hearth doctor` about mail, push and the storage servers that are in use."""

import asyncio

from hearth.commands import checkup_push
from hearth.commands.checkup import Finding
from hearth.config import Config


def check_mail(config: Config) -> list[Finding]:
    """Connect to the mail server and log in, without a mail."""
    if config.mail.server is None:
        text = "Mail is off, so nobody gets alerts or a link for a new password by mail."
        todo = "Set server and sender in section [mail]."
        return [Finding("mail", "warning", text, todo, advice="mail")]
    from hearth.server.mail import mail_server

    server = mail_server(config)
    assert server is not None
    test = "`hearth doctor mail ADDRESS` sends a test mail."
    if fault := asyncio.run(server.check()):
        return [Finding("mail", "trouble", fault, f"After the change, {test}")]
    what = "the connection" if config.mail.user is None else "the log-in"
    found = [Finding("mail", "ok", f"{server.place} accepts {what}. {test}")]
    if config.http.public_url is None:
        text = "Links in mails may not open on other machines."
        found.append(Finding("links", "warning", text, "Set public_url in [http]."))
    return found


def check_push(config: Config) -> list[Finding]:
    """Check the settings that notifications need, without a notification.

    The check of the certificate reports missing HTTPS.
    """
    from hearth.server.ways import push_contact

    contact = checkup_push.check_contact(push_contact(config))
    return [*contact, *checkup_push.check_account(config)]


def check_postgres(config: Config) -> list[Finding]:
    """Check the PostgreSQL database, if there is one."""
    if config.storage.metadata is None:
        return []
    from hearth.commands.checkup_database import check_database

    return check_database(config.storage.metadata)


def check_cassandra(config: Config) -> list[Finding]:
    """Check the Cassandra keyspace, if there is one."""
    if config.storage.messages is None:
        return []
    from hearth.commands.checkup_messages import check_messages
    from hearth.store.message_place import known_id

    known = known_id(config.server.data)
    found = check_messages(config.storage.messages, known)
    # A node without the role `jobs` keeps no messages, so no keyspace belongs to its directory.
    has_none = config.cluster.address is not None and not known
    return [each for each in found if not (has_none and each.subject == "owner")]


def check_valkey(config: Config) -> list[Finding]:
    """Check Valkey or Redis, if there is one."""
    if config.storage.counters is None:
        return []
    from hearth.commands.checkup_counters import check_counters

    return asyncio.run(check_counters(config.storage.counters))


def check_bucket(config: Config) -> list[Finding]:
    """Check the bucket, if there is one."""
    if config.storage.files == "disk":
        return []
    from hearth.commands.checkup_files import check_files

    return check_files(config)


def check_nodes(config: Config) -> list[Finding]:
    """Check the cluster, if this machine is a node of one."""
    if config.cluster.address is None:
        return []
    from hearth.commands.checkup_cluster import check_cluster

    return check_cluster(config)
