"""Says for each setting why a well-formed but wrong value can't turn a restart into an outage.

Values can name `{folder}`, the `{port}` of the running server, and a `{closed}` port.
"""

from hearth.config import env_var_name

BUCKET = {
    "storage.files": "s3://bucket/hearth",
    "storage.s3_endpoint": "http://127.0.0.1:{closed}",
    "storage.s3_region": "nowhere",
    "storage.s3_key_id": "id",
    "storage.s3_secret": "a-long-random-text",
}

REFUSED: list[tuple[dict[str, str], str]] = [
    ({"server.data": "{folder}/typo"}, "server.data has changed"),
    ({"server.data": "{folder}/typo", "server.expect_data": "true"}, "There is no data"),
    ({"http.listen": "inherited"}, "no socket was passed"),
    ({"http.listen": "unix:{folder}/none/socket"}, "No such file"),
    ({"http.listen": "127.0.0.1:{port},0.0.0.0:{port}"}, "already in use"),
    ({"http.listen": "127.0.0.1:{closed},localhost:{closed}"}, "already in use"),
    ({"tls.certificate": "{folder}/none.pem", "tls.key": "{folder}/none.pem"}, "none.pem"),
    ({"tls.names": "127.0.0.1", "tls.issuer": "own"}, "or its key is damaged"),
    ({"storage.metadata": "postgresql://127.0.0.1:{closed}/a"}, "hearth move"),
    ({"storage.messages": "cassandra://127.0.0.1:{closed}/a"}, "127.0.0.1"),
    ({"storage.counters": "valkey://127.0.0.1:{closed}"}, "127.0.0.1"),
    ({"storage.map_size_bytes": "1048576"}, "is too small"),
    (BUCKET, "127.0.0.1"),
]
"""The dry run refuses these for a server with embedded stores, with this text."""

REFUSED_ON_NODES: list[tuple[dict[str, str], str]] = [
    ({"cluster.address": "127.0.0.1:{closed}"}, "cluster.address has changed"),
    ({"cluster.name": "other"}, "cluster.name has changed"),
    ({"cluster.key": "another-long-random-text"}, "cluster.key differs"),
]

TOLERATED = {
    "server.icon": "{folder}/none",
    "storage.map_size_bytes": "10000001",
    "storage.reserve_bytes": str(1 << 46),
    "backups.place": "sftp://a@127.0.0.1:{closed}/a",
    "backups.public_keys": "{age_key}",
    "backups.local": "false",
    "backups.external": "true",
    "backups.sftp_key": "{folder}/none",
    "media.sticker_packs": "1234567890123456789",
    "voice.udp": "192.0.2.1:65535",
    "voice.processes": "2",
    "voice.stun": "127.0.0.1:{closed}",
    "push.fcm_account": "{folder}/none",
    "outside.proxy": "http://127.0.0.1:{closed}",
    "mail.server": "127.0.0.1",
    "mail.port": "{closed}",
    "mail.sender": "a@example.org",
    "updates.url": "https://127.0.0.1:{closed}/SHA256SUMS",
    "sso.club.issuer": "https://127.0.0.1:{closed}",
    "sso.club.client_id": "a",
}
"""The server starts with all of these at once, and only their features fail."""

EXEMPT = {
    "it selects checks that other settings or the upgrade tests cover": {
        "server": "workers",
        "setup": "enabled port",
        "updates": "snapshot",
        "cluster": "roles",
    },
    "a background task or an optional step uses it, and reports its failure": {
        "tls": "more_names acme_directory acme_root redirect",
        "network": "port_mapping lease_s",
        "cluster": "nodes",
        "setup": "host",
        "storage": "search_bytes compact_hours",
        "backups": "at keep_days keep_weeks keep_months test_days s3_endpoint s3_region s3_key_id"
        " s3_secret sftp_password sftp_host_keys",
        "voice": "addresses",
        "mail": "tls user password text",
        "updates": "snapshot_days",
    },
    "a start only keeps the value for later requests": {
        "server": "name icon_data privacy_url terms_url legal_notice_url",
        "http": "public_url trusted_proxies head_timeout_s body_rate_bytes connections_per_address",
        "network": "tunnel",
        "setup": "https_port http_port proxy_network",
        "metrics": "token",
        "log": "level",
        "limits": "scale message_length emojis stickers sounds",
        "registration": "mode sso_only guests",
        "dms": "allow_encryption",
        "communities": "creators",
        "applications": "creators per_person",
        "discovery": "enabled",
        "archive": "enabled",
        "console": "enabled",
        "storage": "direct_downloads direct_uploads s3_public_endpoint",
        "media": "file_bytes user_bytes_per_hour user_bytes guild_bytes allowed_types denied_types"
        " cache_bytes",
        "voice": "public_port public_tcp_port guests_check same_address turn turn_secret p2p"
        " viewer_kbps upload_kbps",
        "push": "contact content",
        "outside": "allowed_hosts",
        "previews": "enabled refused_domains",
        "gifs": "provider client_key api_key rating api_url",
        "interactions": "by_http answer_seconds",
        "moderation": "keep_deleted_hours",
        "imports": "discord_client_id discord_client_secret discord_url discord_files_url"
        " requests_per_second slack_files slack_files_url",
        "updates": "public_key",
        "cluster": "region",
        "sso.club": "client_secret name new_accounts required_group groups groups_claim scopes"
        " prompt_consent recheck_s grace_hours rejected_token",
    },
}


def to_variables(settings: dict[str, str], **values: object) -> dict[str, str]:
    """Return the environment variables for a case."""
    return {
        env_var_name(*name.rsplit(".", 1)): text.format(**values) for name, text in settings.items()
    }
