"""All settings: one Struct for each section of the config file.

The docstring of a setting is printed in `config.example.toml` and
`docs/reference/configuration.md`, so it tells an operator what the setting does and why. `make
tables` writes both files.
"""

from pathlib import Path
from typing import Annotated, Literal

from msgspec import Meta, Struct, field

from hearth.config.values import (
    AcmeDirectoryUrl,
    AgePublicKey,
    Allowance,
    ApiKey,
    BackupUrl,
    Boolean,
    BucketEndpoint,
    BucketKeyId,
    BucketRegion,
    BucketSecret,
    Bytes,
    CassandraUrl,
    ClaimText,
    ClientId,
    ClientSecret,
    ContactAddress,
    Domain,
    ExpressionCount,
    FileBackend,
    FilePath,
    FileType,
    Fingerprint,
    GroupGrants,
    GuildId,
    IconData,
    IconFile,
    IssuerUrl,
    Kbps,
    KeyFile,
    ListenAddress,
    MediaHost,
    MessageLength,
    NodeAddress,
    NodeName,
    NodeRoles,
    Origin,
    OutboundHost,
    PageUrl,
    Password,
    PeriodCount,
    PostgresUrl,
    PrivateHosts,
    ProviderName,
    ProxyNetwork,
    PublicEndpoint,
    PublicPort,
    RecheckSeconds,
    RedirectAddress,
    Region,
    ReleaseKey,
    ReleaseUrl,
    RequestRate,
    ResponseSeconds,
    RetentionHours,
    RootFile,
    Scopes,
    Seconds,
    Secret,
    SenderAddress,
    ServerName,
    SetupHost,
    SetupPort,
    SftpKey,
    SmtpHost,
    SmtpPort,
    SmtpUser,
    StunAddress,
    TimeOfDay,
    TlsHost,
    TrustedProxy,
    TurnUrl,
    UdpAddress,
    ValkeyUrl,
    WorkerCount,
)
from hearth.util.hosts import is_private

LETS_ENCRYPT = "https://acme-v02.api.letsencrypt.org/directory"


class ServerConfig(Struct, frozen=True, kw_only=True):
    """The data directory and the name of the server."""

    data: Annotated[Path, Meta(description="a directory path")] = Path("data")
    """The directory for messages, metadata, files and the admin socket. It is created on the first
    start. A relative path is resolved against the working directory. Keep it on a local disk: on a
    network share (NFS, SMB), both databases can lose data.
    """

    expect_data: Boolean = False
    """Whether startup fails if the data directory is empty. Set this to `true` once your server has
    users, so that an unmounted volume does not result in a new, empty server. Cluster nodes ignore
    this setting.
    """

    name: ServerName = "Hearth"
    """The server name that users see."""

    icon: IconFile | None = None
    """The icon on the login page, browser tab, installed app and emails: a PNG, JPEG or WebP image
    of up to 4 MiB, ideally a square of 512 pixels. It is read at startup.
    """

    icon_data: IconData | None = None
    """The icon itself, as the console stores it. `icon` takes precedence."""

    privacy_url: PageUrl | None = None
    """Your privacy notice. The login and invite pages, Settings and emails link to it."""

    terms_url: PageUrl | None = None
    """Your terms of use, linked in the same places."""

    legal_notice_url: PageUrl | None = None
    """Your legal notice (imprint), linked in the same places."""

    workers: WorkerCount = 1
    """The number of processes that serve clients on the same port. "auto" means one per CPU core.
    With two or more, an additional leader process handles all writes.
    """


class HttpConfig(Struct, frozen=True, kw_only=True):
    """Listen addresses and connection limits for the API, the gateway and the web client."""

    listen: tuple[ListenAddress, ...] = ("127.0.0.1:8080",)
    """The addresses that Hearth listens on. The default is reachable from this machine only.
    `[::]:8080` means port 8080 of every address, IPv4 included. Port 0 means any free port; the
    `ready` line tells which. `unix:PATH` is a Unix socket for its owner and group, always without
    TLS. `inherited` means the sockets that systemd or another program holds open for Hearth. If
    there are such sockets and `listen` does not name them, they replace all addresses here. The
    [container image](../install/docker.md#ports) defaults to `0.0.0.0:8080` in its own network."""

    public_url: Origin | None = None
    """The external URL of this server. Hearth derives links and the gateway URL from it (`wss://`
    for `https://`). By default, each client gets the host that it connected to.
    """

    trusted_proxies: tuple[TrustedProxy, ...] = ()
    """The proxies whose `X-Forwarded-For`, `X-Forwarded-Proto` and `X-Forwarded-Host` headers are
    trusted; `unix` means every client of a Unix socket. The client address, to which per-address
    limits apply, is the rightmost entry in `X-Forwarded-For` that is not a trusted proxy. Without
    this setting, the headers are ignored, and all clients of a proxy share its address and limits.
    """

    head_timeout_s: Seconds = 15.0
    """Timeout for a client to send its request headers or finish its TLS handshake, so that idle
    connections cannot exhaust the server. A request body gets the same grace period before
    `body_rate_bytes` applies. A client may stall for four times as long while it reads a response.
    """

    body_rate_bytes: Annotated[
        int, Meta(ge=1, le=1 << 30, description="a whole number of bytes per second, at least 1")
    ] = 500
    """Minimum average transfer rate of a request body, in bytes per second, after `head_timeout_s`.
    Slower clients are disconnected.
    """

    connections_per_address: Annotated[
        int, Meta(ge=1, le=1 << 20, description="a whole number from 1 to 1048576")
    ] = 1000
    """Maximum number of open HTTP connections per address, and of gateway connections as well. The
    /64 network of an IPv6 address counts as one address. There is no limit for this machine, Unix
    sockets and trusted proxies."""


class TlsConfig(Struct, frozen=True, kw_only=True):
    """[HTTPS](../install/https.md) without a proxy. Set `names`, or `certificate` and `key`.

    Every TCP address of `listen` then uses TLS 1.2 or later. A new certificate is used from the
    next connection on. If it cannot be used, the log says why and the old certificate stays.
    Operators get an [alert](../install/https.md#expiration-alerts) before a certificate expires.
    """

    names: tuple[TlsHost, ...] = ()
    """The domains or IP addresses of this server. Hearth gets a certificate for them and renews it.
    With this setting, `listen` defaults to port 443 of every address, and `public_url` to the first
    name. Write names with other letters than a to z in their `xn--` form."""

    more_names: PrivateHosts = ()
    """Additional private names and addresses, such as a VPN address, for certificates from the
    local CA. Other issuers ignore them. Links still use the first of `names`.
    """

    issuer: Literal["auto", "acme", "own"] = "auto"
    """The source of the certificate for `names`. `acme` is the certificate authority (CA) at
    `acme_directory`, and using it accepts its terms of service. `own` is this server's local CA,
    for [home networks](../install/https.md#home-network). `auto` means `own` if all names are
    private, and otherwise `acme`.
    """

    acme_directory: AcmeDirectoryUrl = LETS_ENCRYPT
    """The ACME directory URL. The default is Let's Encrypt."""

    acme_root: RootFile | None = None
    """PEM file with the root certificate that verifies `acme_directory` itself. Only private CAs
    need it.
    """

    redirect: tuple[RedirectAddress, ...] = ()
    """Plain HTTP addresses to use with `names`. They serve ACME challenges, `/healthz` and the
    help page for home networks, and redirect everything else to HTTPS. An address that is also in
    `listen` takes both protocols. By default, Hearth tries port 80 wherever it listens on port 443.
    An empty list turns this off.
    """

    certificate: FilePath | None = None
    """File with a certificate that you renew yourself, followed by the intermediate certificates,
    in PEM. Hearth looks for a new file each second. [`hearth admin cert`](cli.md#hearth-admin)
    creates one for tests."""

    key: KeyFile | None = None
    """PEM file with the certificate's unencrypted private key."""

    @property
    def uses_local_ca(self) -> bool:
        """Whether the local CA issues the certificate."""
        if not self.names or self.issuer == "acme":
            return False
        return self.issuer == "own" or all(map(is_private, self.names))

    @property
    def hosts(self) -> tuple[str, ...]:
        """All names for which Hearth gets its certificate."""
        more = self.more_names if self.uses_local_ca else ()
        return tuple(dict.fromkeys(map(str, (*self.names, *more))))


class NetworkConfig(Struct, frozen=True, kw_only=True):
    """A server behind a [home router or tunnel](../install/tunnels.md)."""

    port_mapping: Boolean = False
    """Whether Hearth asks your router to forward its HTTPS, redirect and media ports.
    This exposes the server to the internet. Hearth also learns its public address from the router.
    """

    lease_s: Annotated[
        int, Meta(ge=4, le=86400, description="a whole number of seconds from 4 to 86400")
    ] = 3600
    """The lifetime of a port mapping. Hearth renews it halfway through."""

    tunnel: Boolean = False
    """Whether users connect through a tunnel. `hearth doctor` then expects no open ports."""


class SetupConfig(Struct, frozen=True, kw_only=True):
    """The [setup page](../install/setup.md) of a new server.

    Hearth offers the page if the data directory is new, and no setting says how users reach the
    server. The page stores its choice in `tls/setup.toml` of the data directory. Your own settings
    win over that file, and with `listen` it is ignored.
    """

    enabled: Boolean = True
    """Whether a new server offers the page."""

    host: SetupHost | None = None
    """Restricts the page, and the configuration that it creates, to one address of this machine. By
    default, the page uses the main address and the configuration uses all addresses.
    """

    port: SetupPort = 8080
    """The setup page's port. Until you make a choice, and behind a proxy, the server also listens
    on this port on 127.0.0.1. In a container, it becomes the port for HTTPS and media too.
    """

    https_port: SetupPort = 443
    """The HTTPS port. Public CAs only connect to ports 443 and 80."""

    http_port: SetupPort = 80
    """The port that redirects to HTTPS."""

    proxy_network: ProxyNetwork | None = None
    """Where a container's [proxy](../install/setup.md#trust-a-proxy) runs: on the host, or in
    another container on this network. The page sets it, and `http.trusted_proxies` overrides it.
    """


class MetricsConfig(Struct, frozen=True, kw_only=True):
    """Access to the [metrics](../operate/monitoring.md#prometheus-metrics) at `/metrics`."""

    token: Secret | None = None
    """A client must send `Authorization: Bearer TOKEN` to read `/metrics`. By default, Hearth
    generates the token, and `hearth admin metrics-token` prints it."""


class LogConfig(Struct, frozen=True, kw_only=True):
    """The log, which is written to standard error."""

    level: Literal["debug", "info", "warning", "error"] = "info"
    """The minimum severity to log."""


class LimitsConfig(Struct, frozen=True, kw_only=True):
    """Rate limits, and limits on content. Lowering one removes nothing that exists."""

    scale: Annotated[
        float, Meta(gt=0, le=1_000_000, description="a number above 0 and at most 1000000")
    ] = 1.0
    """Factor for every rate limit. `2.0` allows twice as many requests in the same time, and `0.5`
    half as many."""

    message_length: MessageLength = 4000
    """Maximum characters in a user's message. Bots and webhooks always have 2,000, which their
    libraries expect."""

    emojis: ExpressionCount = 250
    """Maximum static emojis per community. It can have as many animated ones."""

    stickers: ExpressionCount = 60
    """Maximum stickers per community."""

    sounds: ExpressionCount = 48
    """Maximum soundboard sounds per community."""


class RegistrationConfig(Struct, frozen=True, kw_only=True):
    """New accounts."""

    mode: Literal["open", "invite", "closed"] = "invite"
    """Controls who can register. `open` means everyone, `invite` means anyone with an invite to a
    community on this server, and `closed` means no one. You can always create accounts or signup
    links with `hearth admin user create` and `hearth admin claim`.
    """

    sso_only: Boolean = False
    """Whether [single sign-on](../operate/sso.md#require-single-sign-on) is the only way
    to register and log in. Links and tokens from `hearth admin` still work.
    """

    guests: Literal["auto", "on", "off"] = "auto"
    """Whether communities can let guests without an account into calls. `auto` means on, unless
    `mode` is `closed` or `sso_only` is set. Turning this off removes all guests and pauses their
    links.
    """

    @property
    def allows_guests(self) -> bool:
        """Whether guest links work."""
        if self.guests == "auto":
            return self.mode != "closed" and not self.sso_only
        return self.guests == "on"


class CommunitiesConfig(Struct, frozen=True, kw_only=True):
    """New communities."""

    creators: Literal["everyone", "operators"] = "everyone"
    """The users who can create communities. Each owner can invite new users to the server.
    With `operators`, bots can't create any, and operators can create them for others.
    """


class ApplicationsConfig(Struct, frozen=True, kw_only=True):
    """Applications and their bots."""

    creators: Literal["everyone", "operators", "nobody"] = "everyone"
    """The users who can create applications in the web client. `operators` means the accounts that
    `hearth admin operator list` shows. Existing applications keep working, and `hearth admin bot
    create` works with every value.
    """

    per_person: Annotated[int, Meta(ge=1, le=1000, description="a number from 1 to 1000")] = 10
    """Maximum number of applications per user."""


class DiscoveryConfig(Struct, frozen=True, kw_only=True):
    """The list of communities on this server."""

    enabled: Boolean = True
    """Whether communities can choose to be listed. Everyone with an account here can find and join
    a listed community. With `false`, no community is listed, and joining needs an invite.
    """


class ArchiveConfig(Struct, frozen=True, kw_only=True):
    """Channels that anyone can read on the web."""

    enabled: Boolean = False
    """Whether communities can publish forums and announcement channels for search engines and
    readers without an account. Their Join buttons are invites, so anyone can sign up unless
    registration is closed. Turning this off hides all published channels and pauses those invites.
    """


class DmsConfig(Struct, frozen=True, kw_only=True):
    """Direct messages."""

    allow_encryption: Boolean = True
    """Whether users can turn on encryption in a DM. With `false`, conversations that are already
    encrypted keep working, and stay encrypted.
    """


class ConsoleConfig(Struct, frozen=True, kw_only=True):
    """The operator's console in the web client."""

    enabled: Boolean = True
    """Whether operators can manage users, communities and the server in the web client. With
    `false`, operators only get alerts, and all else needs `hearth admin`.
    """


class StorageConfig(Struct, frozen=True, kw_only=True):
    """Storage backends for metadata, messages and files, and disk limits."""

    metadata: PostgresUrl | None = None
    """The PostgreSQL database (version 15 or later) for accounts, communities, roles and settings.
    Without it, they are in a file of the data directory. See [PostgreSQL](../scale/postgresql.md)
    before you change this on a server with data."""

    messages: CassandraUrl | None = None
    """The keyspace of a Cassandra cluster (version 5 or later) that stores all messages. Without
    this setting, they are in the data directory. See [Cassandra](../scale/cassandra.md) before you
    change this on a server with data."""

    counters: ValkeyUrl | None = None
    """The servers of Valkey or Redis (version 7 or later) that keep failed logins, upload quotas
    and similar counters. Without them, a restart or a failover resets these counters. A cluster
    also needs them to spread writes over its nodes, and to keep sessions after a crash. See
    [Valkey](../scale/valkey.md).
    """

    map_size_bytes: Annotated[
        int,
        Meta(ge=1 << 20, le=1 << 46, description="a whole number of bytes from 1 MiB to 64 TiB"),
    ] = 1 << 40
    """Maximum size of the message log. If it is reached, new messages are refused with status 503.
    The value reserves address space, not memory or disk: the file is only as large as its content,
    although `ls` can show more than `du`. Lower it only if the system limits address space
    (`ulimit -v`) and the start fails for this reason."""

    reserve_bytes: Annotated[
        int, Meta(ge=0, le=1 << 46, description="a whole number of bytes, at most 64 TiB")
    ] = 256 << 20
    """Free space to keep on the disk of the data directory. If less is left, new messages and edits
    are refused with status 503. Reading and deleting still work, so that users can free space.
    Uploads, exports and imports stop earlier, when the `disk-low` alert is raised.
    """

    search_bytes: Annotated[
        int, Meta(ge=0, le=1 << 46, description="a whole number of bytes, at most 64 TiB")
    ] = 8 << 30
    """Disk budget for each node's search index, if messages are in Cassandra. Above it, the least
    recently searched communities and DMs are evicted, and indexed again at their next search."""

    compact_hours: Annotated[
        int, Meta(ge=0, le=8760, description="a whole number of hours from 0 to 8760")
    ] = 24
    """Hours between two [compactions](../operate/deletion.md#compaction), which remove deleted text
    from the data files. With 0, only `hearth admin compact` does."""

    files: FileBackend = "disk"
    """Where images and files are stored. `disk` means `blobs/` in the data directory. An S3
    [bucket](../scale/object-storage.md) needs the settings below. Use `hearth files
    copy` to transfer existing files.
    """

    s3_endpoint: BucketEndpoint | None = None
    """The S3 endpoint URL. The default is Amazon S3 in `s3_region`. Several URLs must serve the
    same bucket: if one does not respond, Hearth fails over to the next.
    """

    s3_region: BucketRegion = "us-east-1"
    """The region of the bucket. Many servers accept any value."""

    s3_key_id: BucketKeyId | None = None
    """The ID of the access key. The key must be able to list the bucket, and to read, write and
    delete objects."""

    s3_secret: BucketSecret | None = None
    """The secret of the access key. The environment variable keeps it out of the config file."""

    direct_downloads: Boolean = False
    """Whether clients get the files of messages [straight from the
    bucket](../scale/object-storage.md#direct-downloads-and-uploads). All clients must be able to
    reach it."""

    direct_uploads: Boolean = False
    """Whether clients send files straight to the bucket. Browsers need a CORS rule for this, which
    `hearth doctor files` prints. Photos, videos and audio still pass through Hearth."""

    s3_public_endpoint: PublicEndpoint | None = None
    """The URL at which clients reach the S3 server for direct downloads and uploads. If it is not
    set, they use the first URL of `s3_endpoint`."""


class BackupsConfig(Struct, frozen=True, kw_only=True):
    """[Backups](../operate/backups.md) on a schedule.

    Local backups need no settings. Encrypted ones on another disk or machine need `place` and
    `public_keys`. The `keep_` settings and `test_days` apply only to those.
    """

    place: BackupUrl | None = None
    """The backup destination: a directory, an S3 bucket or an SFTP directory. Each server needs its
    own. In an SFTP URL, `/~/` is the user's home directory.
    """

    public_keys: tuple[AgePublicKey, ...] = ()
    """The keys that backups are encrypted for. Each of their private keys can restore a backup.
    `hearth backups key FILE` creates a pair. After a change, all files are sent again."""

    at: tuple[TimeOfDay, ...] = ("03:00",)
    """The daily backup times, in this machine's time zone. With an empty list, only `hearth backups
    run` makes backups.
    """

    keep_days: PeriodCount = 7
    """The number of daily backups to keep. Days without a backup do not count."""

    keep_weeks: PeriodCount = 4
    """The number of weekly backups to keep."""

    keep_months: PeriodCount = 12
    """The number of monthly backups to keep. Deleted messages stay in backups for this long."""

    test_days: PeriodCount = 7
    """Days between two test restores, each of which downloads a whole backup. 0 means that only
    `hearth backups test` makes them."""

    s3_endpoint: BucketEndpoint | None = None
    """The S3 endpoint URL for backups. The default is Amazon S3 in `s3_region`."""

    s3_region: BucketRegion = "us-east-1"
    """The region of the bucket for backups. Many servers accept any value."""

    s3_key_id: BucketKeyId | None = None
    """The ID of the access key. The key must be able to list the bucket, and to read, write and
    delete objects."""

    s3_secret: BucketSecret | None = None
    """The secret of the access key. The environment variable keeps it out of the config file."""

    sftp_key: SftpKey | None = None
    """File with the private SSH key for SFTP, without a passphrase."""

    sftp_password: Password | None = None
    """The SFTP password, if the server does not accept keys. Use the environment variable to keep
    it out of the config file.
    """

    sftp_host_keys: tuple[Fingerprint, ...] = ()
    """The fingerprints of the SFTP server's host keys. Hearth logs in only at a server with one of
    these keys. `hearth backups list` prints the fingerprint that the server shows."""

    local: Boolean = True
    """Whether to make backups in the data directory too. They last for
    `moderation.keep_deleted_hours`. A server with PostgreSQL or Cassandra makes none.
    """

    external: Boolean = False
    """Whether you back up this server with other tools. This ends the alert that no backup has left
    its disk, and changes nothing else.
    """


class MediaConfig(Struct, frozen=True, kw_only=True):
    """Limits for attachments."""

    file_bytes: Bytes = 100 << 20
    """Maximum size of one file. 0 turns off uploads. A proxy in front of Hearth must allow the same
    size."""

    user_bytes_per_hour: Bytes = 2 << 30
    """Maximum size of all files that one user or bot uploads within an hour. A `limits.scale`
    above 1 raises it.
    """

    user_bytes: Allowance | None = None
    """Maximum size of all files of one person, including those of their bots and webhooks. If it
    is not set, it is a quarter of the disk, or unlimited with a bucket. 0 means no limit. Deleted
    files count only while moderators can restore them. People above the limit keep their files, but
    can't add any.
    """

    guild_bytes: Bytes = 0
    """Maximum size of all files in one community. 0 means no limit."""

    allowed_types: tuple[FileType, ...] = ()
    """The allowed attachment types, as MIME types (`image/png`, `image/*`) or extensions (`.pdf`).
    An empty list allows all. Images, audio and video are detected by content. Other files are
    detected by extension, then by the type that the client declares. Unknown types count as
    `application/octet-stream`.
    """

    denied_types: tuple[FileType, ...] = ()
    """The forbidden attachment types, in the same format. This overrides `allowed_types`."""

    sticker_packs: tuple[GuildId, ...] = ()
    """IDs of communities whose stickers everyone on this server can send, in every channel.
    Everyone also sees the name and the description of these communities.
    """

    cache_bytes: Annotated[
        int, Meta(ge=1 << 20, le=1 << 50, description="a whole number of bytes, at least 1 MiB")
    ] = 2 << 30
    """Approximate size of `cache/`, which holds resized and converted images. The least recently
    used ones are evicted, and recreated on demand.
    """


class VoiceConfig(Struct, frozen=True, kw_only=True):
    """Voice and video, which need a UDP port that clients can reach."""

    udp: UdpAddress | None = None
    """Address and port for media. If it is not set, media uses the first TCP address of
    `http.listen` with the same port number: open this port for UDP too. Behind a proxy, set an
    address that users can reach directly.
    """

    addresses: tuple[MediaHost, ...] = ()
    """The [hostnames or IP addresses](../install/voice.md#addresses-and-ports) that clients send
    media to, the best first. Set the public one if the server is behind NAT or in a container.
    Hearth looks up hostnames every 30 seconds. An entry can have its own port, as in
    `192.168.1.5:30180`. If it is not set, clients get this machine's address."""

    public_port: PublicPort | None = None
    """The UDP port that clients send media to, if a router or a container engine forwards it to
    another port number. With several `processes`, it is the first of consecutive ports. If it is
    not set, clients get the port that Hearth listens on."""

    public_tcp_port: PublicPort | None = None
    """The TCP port for browsers that can't use UDP, if it differs from `public_port`. It must lead
    to the first port of `http.listen`, without an HTTP proxy in between."""

    guests_check: Boolean = True
    """Whether users without an account can
    [test their connection](../install/voice.md#test-the-connection) on the page `/voice-check`.
    The page shows the addresses that calls use. Set `false` if these must stay unknown, for example
    behind another company's proxy.
    """

    same_address: Boolean = True
    """Whether a bot must send media from the IP address of its gateway connection, so that nobody
    can receive another bot's audio. The log reports rejected media as `media from another address
    than the gateway connection`. If your network gives a bot two different addresses, set `false`:
    bots then hear others only after they have sent audio themselves."""

    stun: StunAddress | None = None
    """A STUN server that tells Hearth its own public address, for a server behind NAT whose address
    changes. Browsers get the result, and so do bots on the internet unless `addresses` has a public
    address. Without this setting, Hearth asks no STUN server. With `p2p`, browsers ask it too."""

    turn: tuple[TurnUrl, ...] = ()
    """[TURN relays](../install/voice.md#turn-relays) for browsers that can reach this server by
    neither UDP nor TCP. Needs `turn_secret`."""

    turn_secret: Secret | None = None
    """The secret that this server shares with the relays (`static-auth-secret` of coturn). Hearth
    derives a name and a password from it for each client, which are valid for one day."""

    p2p: Boolean = False
    """Whether a call of two users can go [directly](../use/calls.md#peer-to-peer-calls) from
    browser to browser. Both users must turn it on in their settings, because each then learns the
    other's network address. To find their public addresses, the browsers ask the servers in `stun`
    and `turn`. Without such a server, two users behind different routers rarely connect directly,
    and talk through Hearth instead.
    """

    viewer_kbps: Kbps = 0
    """Maximum video bandwidth per viewer, in kbit/s. Above it, quality is reduced. Streams that
    still do not fit are paused, screen shares last. 0 means as much as the viewer's connection
    allows.
    """

    upload_kbps: Kbps = 0
    """Maximum video bandwidth to all users together, in kbit/s. The server also finds its own
    [upload limit](../install/voice.md#limit-the-video-upload), and the lower one applies. 0 means
    no ceiling. Audio is never limited: leave about 100 kbit/s for each user in a call. With
    several `processes`, each gets an equal part.
    """

    processes: Annotated[int, Meta(ge=0, le=64, description="a number from 0 to 64")] = 0
    """Number of [separate processes](../scale/workers.md#voice-processes) for media. 0 means that
    the server's own process carries it. With 1, a problem in voice cannot stop text. More are for
    servers with more calls than one CPU core can carry. Each process needs a UDP port, counted up
    from that of `udp`: with `processes = 2` and port 8080, open UDP 8080 and 8081."""


class PushConfig(Struct, frozen=True, kw_only=True):
    """[Notifications](../operate/push.md) on devices with no open client."""

    contact: ContactAddress | None = None
    """Your email address, which push services get with each notification. They write to it if this
    server causes problems. Apple may reject notifications without a contact. If `http.public_url`
    is an `https` address with a domain, that address is the default.
    """

    content: Literal["always", "encrypted", "never"] = "encrypted"
    """Whether notifications contain names and the text of messages. `encrypted` means only where
    the push service cannot read them, as in browsers. `always` includes Firebase and UnifiedPush
    apps without keys. `never` means that devices learn only that there is something new. Users can
    also turn text off for themselves.
    """

    fcm_account: FilePath | None = None
    """The file with a Google service account, in JSON. Android apps that register with Firebase
    Cloud Messaging then get notifications. Google learns which device gets one, and when."""


class OutboundConfig(Struct, frozen=True, kw_only=True):
    """Outbound requests to push services, bots and linked pages."""

    allowed_hosts: tuple[OutboundHost, ...] = ()
    """Internal hosts that Hearth may send requests to, such as a push service in your own network.
    `HOST` means its ports 80 and 443, and `HOST:PORT` another port. All other requests go to public
    addresses and the ports 80 and 443 only, so that nobody can reach your network through Hearth.
    Any member can make Hearth send requests to the hosts in this list."""

    proxy: Origin | None = None
    """The [HTTP proxy](../operate/external-services.md#outbound-proxy) for these requests, if your
    network has one. Certificate orders, update checks, imports and single sign-on use it too. Hosts
    in the environment variable `NO_PROXY` are reached directly."""


class PreviewsConfig(Struct, frozen=True, kw_only=True):
    """[Link previews](../operate/link-previews.md) that Hearth adds to messages."""

    enabled: Boolean = True
    """Whether messages with links get a preview: title, description and image of the page. For
    this, Hearth sends requests to the servers that users link to. Set `false` if these servers
    must not learn the address of yours. That also stops feeds.
    """

    refused_domains: tuple[Domain, ...] = ()
    """Domains whose pages are never read. `example.org` includes all its subdomains."""


class GifsConfig(Struct, frozen=True, kw_only=True):
    """[GIF search](../operate/link-previews.md#gif-search). Favorites and recent GIFs work without
    it."""

    provider: Literal["klipy", "giphy"] = "klipy"
    """The service that issued your key."""

    client_key: ApiKey | None = None
    """Your API key, which turns on search and trending GIFs in direct mode: members' browsers get
    the key, and contact the provider once the member has agreed. Link previews must be on too.
    """

    api_key: Password | None = None
    """A key for proxy mode, which needs the provider's approval: the server searches and stores
    GIFs, and the key never reaches browsers. It is unused while `client_key` is set.
    """

    rating: Literal["g", "pg", "pg-13", "r"] = "pg-13"
    """The most mature content that results may have."""

    api_url: Origin | None = None
    """A compatible server that gets the requests and the key instead of the provider."""


class InteractionsConfig(Struct, frozen=True, kw_only=True):
    """[Interactions](../bots/interactions.md): commands, buttons and forms that bots answer."""

    by_http: Boolean = False
    """Whether applications can receive interactions at an HTTP endpoint instead of through the
    gateway. Any application owner can then make Hearth send requests. Endpoints in your own network
    must be in `outside.allowed_hosts`.
    """

    answer_seconds: ResponseSeconds = 3
    """Timeout for a bot's initial response. Raise it if your bots run on slow machines."""


class ModerationConfig(Struct, frozen=True, kw_only=True):
    """[Moderation](../moderate/index.md) in communities."""

    keep_deleted_hours: RetentionHours = 168
    """How long moderator actions can be undone. After that, deleted communities, channels, roles
    and messages are erased, and a transfer of ownership is final. Local backups last this long too.
    A change also applies to earlier deletions, but a lower value erases nothing for a day.
    """


class ImportsConfig(Struct, frozen=True, kw_only=True):
    """[Imports](../operate/import.md) of communities from other services."""

    discord_client_id: ClientId | None = None
    """The client ID of your application at Discord. With it and its secret, users can
    [log in with Discord](../operate/import.md#set-up-discord-login) to claim their messages.
    """

    discord_client_secret: ClientSecret | None = None
    """The client secret of that application. The environment variable keeps it out of the config
    file.
    """

    discord_url: Origin = "https://discord.com"
    """The base URL of Discord's API and login page. Bot tokens are sent there. Change it only to
    test imports against a mock server.
    """

    discord_files_url: Origin = "https://cdn.discordapp.com"
    """The base URL of Discord's CDN for images, emojis and stickers."""

    requests_per_second: RequestRate = 40
    """Maximum requests per second for one bot token. Discord allows most bots 50. Lower this if
    another program uses the same bot.
    """

    slack_files: Boolean = True
    """Whether an import from Slack downloads attachments and profile images from Slack's file
    hosts, and GIFs from Giphy's. Turn it off on a server that cannot reach them.
    """

    slack_files_url: Origin | None = None
    """A URL that replaces Slack's file hosts. Set it only to test imports against a mock server."""


class EmailConfig(Struct, frozen=True, kw_only=True):
    """[Email](../operate/email.md): digests, password resets and warnings.

    Hearth sends no email until `server` and `sender` are set. `hearth doctor mail ADDRESS` sends a
    test email and says what is wrong.
    """

    server: SmtpHost | None = None
    """The SMTP server, such as your email provider's."""

    port: SmtpPort | None = None
    """The SMTP port. The default depends on `tls`: 587 for `starttls`, 465 for `tls`, and 25 for
    `none`.
    """

    tls: Literal["starttls", "tls", "none"] = "starttls"
    """Connection security. `starttls` upgrades a plain connection, and `tls` uses implicit TLS,
    which is the default with port 465. Use `none` only for an SMTP server on this machine. The
    certificate must be valid for the name in `server`.
    """

    user: SmtpUser | None = None
    """The SMTP username. Without it, Hearth does not authenticate."""

    password: Password | None = None
    """The password of `user`. The environment variable keeps it out of the config file."""

    sender: SenderAddress | None = None
    """The From address. Many SMTP servers accept only the address of `user`."""

    text: Boolean = True
    """Whether digests may contain the text of messages. Every user can also turn it off for
    themselves. Without text, a digest has only the number of messages, and names nobody.
    """


class UpdatesConfig(Struct, frozen=True, kw_only=True):
    """[Upgrades](../operate/upgrade.md) and rollbacks."""

    url: ReleaseUrl | None = None
    """A page that lists the latest release's files, such as its checksum file. Hearth reads it at
    startup and once a day, and alerts the operators to a newer version. It installs nothing.
    Without this setting, Hearth does not check for updates.
    """

    public_key: ReleaseKey | None = None
    """The public key with which `hearth upgrade` verifies releases. The default is the key that
    signed the installed version.
    """

    snapshot: Boolean = True
    """Whether to take a snapshot before a new version migrates the data. `hearth rollback` needs
    it. Set `false` only if you make a backup yourself.
    """

    snapshot_days: Annotated[
        int, Meta(ge=1, le=3650, description="a whole number of days from 1 to 3650")
    ] = 14
    """Days after which the snapshot is deleted. Until then, it keeps the messages, files and
    accounts that users have deleted since the upgrade.
    """


class ClusterConfig(Struct, frozen=True, kw_only=True):
    """[Several machines](../scale/cluster.md) that serve one Hearth.

    If `address` is set, this machine is a node of a cluster. All nodes serve users and share the
    writes. If one fails, the others take over within seconds. All nodes need the same
    `storage.metadata`, `storage.messages`, `storage.counters` and `storage.files`.
    """

    address: NodeAddress | None = None
    """The address at which the other nodes reach this one by UDP and TCP. It must be an IP address
    of this machine, or a hostname that resolves to one."""

    nodes: tuple[NodeAddress, ...] = ()
    """The nodes that should be running, so that `hearth cluster` reports a missing one. The list is
    optional, because nodes find each other through the database."""

    key: Secret | None = None
    """The secret that all nodes share. It encrypts everything between them, and no machine can join
    without it. The environment variable keeps it out of the config file.
    """

    name: NodeName | None = None
    """This node's unique name in `hearth cluster` and in logs. The default is the host name."""

    roles: NodeRoles = ("gateway", "rest", "voice", "jobs")
    """The [tasks](../scale/cluster.md#roles) of this node: `gateway` keeps the connections of
    clients, `rest` takes requests and files, and `voice` carries calls. Nodes with `jobs` share
    the writes, searches, link previews and notifications.
    """

    region: Region | None = None
    """This machine's region. A call starts in the region of its first caller's `gateway` node,
    unless its channel chooses another."""


class SsoConfig(Struct, frozen=True, kw_only=True):
    """An OIDC provider for [single sign-on](../operate/sso.md).

    Each provider has a section of its own. Replace `ID` with up to 32 lowercase letters and digits.
    `hearth doctor sso` checks the providers, and prints the redirect address that each one needs.
    """

    issuer: IssuerUrl | None = None
    """The provider's issuer URL, without `/.well-known/openid-configuration`. Required. Accounts
    are linked to this URL: if it changes, users must link them again.
    """

    client_id: ClientId | None = None
    """This server's client ID at the provider. Required."""

    client_secret: ClientSecret | None = None
    """The secret of this client. Leave it out for a public client. The environment variable keeps
    it out of the config file.
    """

    name: ProviderName | None = None
    """The label of the login button. The default is the ID."""

    new_accounts: Literal["registration", "open", "invite", "closed"] = "registration"
    """The users of this provider who can create an account. `open` means all of them, `invite`
    those with an invite, and `closed` no one. `registration` means `registration.mode`.
    Choose `open` only if you decide who has an account at the provider.
    """

    required_group: ClaimText | None = None
    """The group that users must be in to log in through this provider, and to keep their access."""

    groups: GroupGrants | None = None
    """The [communities and roles](../operate/sso.md#map-groups-to-roles) that each group
    grants. The environment variable takes an inline TOML table.
    """

    groups_claim: ClaimText = "groups"
    """The claim in the ID token or UserInfo that lists a user's groups. Dots select a nested claim,
    as in `realm_access.roles`.
    """

    scopes: Scopes | None = None
    """The scopes to request. The default is `openid profile`, plus `offline_access` and `groups` if
    they are needed and the provider advertises them.
    """

    prompt_consent: Boolean = True
    """Whether to send `prompt=consent` with `offline_access`, as OIDC requires. Turn it off if the
    provider issues refresh tokens without showing its consent screen at every login.
    """

    recheck_s: RecheckSeconds | None = None
    """The longest pause between checks that the provider still accepts each linked account. 0 turns
    them off. The default is 900 with `required_group`, `groups` or `registration.sso_only`, and
    otherwise 0.
    """

    grace_hours: Annotated[int, Meta(ge=1, le=8760, description="hours from 1 to 8760")] = 24
    """How long an account that the provider doesn't confirm keeps its access without a new login
    there.
    """

    rejected_token: Literal["grace", "lock"] = "grace"  # noqa: S105
    """The effect of a refresh token that the provider rejects without saying that its user was
    removed. `grace` asks the user to log in within `grace_hours`. `lock` locks the account at once,
    even if the user's session at the provider has merely expired.
    """


class ConfigSource(Struct, frozen=True):
    """Where the settings come from. They are named `section.key`."""

    file: Path | None = None
    names: frozenset[str] = frozenset()
    """The settings that the file, the environment or an option sets."""
    stored: frozenset[str] = frozenset()
    """The settings that the console sets."""
    warnings: tuple[str, ...] = ()
    """Messages about ignored or doubtful input."""


class Config(Struct, frozen=True, kw_only=True):
    """All settings, with one field for each section."""

    server: ServerConfig = field(default_factory=ServerConfig)
    http: HttpConfig = field(default_factory=HttpConfig)
    tls: TlsConfig = field(default_factory=TlsConfig)
    network: NetworkConfig = field(default_factory=NetworkConfig)
    setup: SetupConfig = field(default_factory=SetupConfig)
    metrics: MetricsConfig = field(default_factory=MetricsConfig)
    log: LogConfig = field(default_factory=LogConfig)
    limits: LimitsConfig = field(default_factory=LimitsConfig)
    registration: RegistrationConfig = field(default_factory=RegistrationConfig)
    communities: CommunitiesConfig = field(default_factory=CommunitiesConfig)
    applications: ApplicationsConfig = field(default_factory=ApplicationsConfig)
    discovery: DiscoveryConfig = field(default_factory=DiscoveryConfig)
    archive: ArchiveConfig = field(default_factory=ArchiveConfig)
    dms: DmsConfig = field(default_factory=DmsConfig)
    console: ConsoleConfig = field(default_factory=ConsoleConfig)
    storage: StorageConfig = field(default_factory=StorageConfig)
    backups: BackupsConfig = field(default_factory=BackupsConfig)
    media: MediaConfig = field(default_factory=MediaConfig)
    voice: VoiceConfig = field(default_factory=VoiceConfig)
    push: PushConfig = field(default_factory=PushConfig)
    outside: OutboundConfig = field(default_factory=OutboundConfig)
    previews: PreviewsConfig = field(default_factory=PreviewsConfig)
    gifs: GifsConfig = field(default_factory=GifsConfig)
    interactions: InteractionsConfig = field(default_factory=InteractionsConfig)
    moderation: ModerationConfig = field(default_factory=ModerationConfig)
    imports: ImportsConfig = field(default_factory=ImportsConfig)
    mail: EmailConfig = field(default_factory=EmailConfig)
    updates: UpdatesConfig = field(default_factory=UpdatesConfig)
    cluster: ClusterConfig = field(default_factory=ClusterConfig)
    sso: dict[str, SsoConfig] = {}
    """The sections `[sso.ID]`, by ID. They are not in `SECTIONS`, because there can be several."""
    source: ConfigSource = field(default_factory=ConfigSource)


SECTIONS: dict[str, type[Struct]] = {
    "server": ServerConfig,
    "http": HttpConfig,
    "tls": TlsConfig,
    "network": NetworkConfig,
    "setup": SetupConfig,
    "metrics": MetricsConfig,
    "log": LogConfig,
    "limits": LimitsConfig,
    "registration": RegistrationConfig,
    "communities": CommunitiesConfig,
    "applications": ApplicationsConfig,
    "discovery": DiscoveryConfig,
    "archive": ArchiveConfig,
    "dms": DmsConfig,
    "console": ConsoleConfig,
    "storage": StorageConfig,
    "backups": BackupsConfig,
    "media": MediaConfig,
    "voice": VoiceConfig,
    "push": PushConfig,
    "outside": OutboundConfig,
    "previews": PreviewsConfig,
    "gifs": GifsConfig,
    "interactions": InteractionsConfig,
    "moderation": ModerationConfig,
    "imports": ImportsConfig,
    "mail": EmailConfig,
    "updates": UpdatesConfig,
    "cluster": ClusterConfig,
}
