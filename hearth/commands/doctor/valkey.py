"""Doctor checks for Valkey or Redis: `hearth doctor counters`."""

from hearth.commands.doctor.findings import Finding
from hearth.config import Config
from hearth.core.ports.errors import StorageOpenError, StorageUnreachableError
from hearth.server.storage.cache import probe_broker, probe_cache, require_driver
from hearth.store.cache.url import ValkeyHost, ValkeyOptions, parse_valkey_url


async def check_counters(config: Config) -> list[Finding]:
    """Check each host of the `counters` setting, and write to the primary."""
    if (address := config.storage.counters) is None:
        return [Finding("place", "ok", "Counters are in memory only, so a restart resets them.")]
    findings: list[Finding] = []
    try:
        require_driver()
        servers = parse_valkey_url(address)
        findings = [await _check_host(servers, host) for host in servers.hosts]
        if any(finding.state == "trouble" for finding in findings):
            return findings
        await probe_cache(address)
        if config.cluster.address is not None:
            await probe_broker(address)
    except StorageOpenError as error:
        return [*findings, Finding("counters", "trouble", str(error))]
    if sum(finding.subject == "primary" for finding in findings) > 1:
        text = "Several hosts accept writes, so a restart can load old counts."
        return [
            *findings,
            Finding("counters", "trouble", text, "Make all but one of them replicas."),
        ]
    return [*findings, Finding("counters", "ok", "Hearth can write, read and delete values.")]


async def _check_host(servers: ValkeyOptions, host: ValkeyHost) -> Finding:
    from hearth.store.cache.connection import ValkeyConnection

    connection = ValkeyConnection(servers, host)
    try:
        await connection.open()
    except StorageOpenError as error:
        return Finding(
            "host",
            "warning" if isinstance(error, StorageUnreachableError) else "trouble",
            str(error),
        )
    finally:
        await connection.close()
    info = connection.info
    engine = "valkey" if "valkey_version" in info else "redis"
    text = f"Connected to {engine.title()} {info[f'{engine}_version']} on {host}."
    if info.get("master_link_status") == "down":
        return Finding("replica", "warning", text, "Connect this replica to its primary.")
    if connection.is_cluster and connection.is_primary:
        return Finding("shard", "ok", text)
    return Finding("primary" if connection.is_primary else "replica", "ok", text)
