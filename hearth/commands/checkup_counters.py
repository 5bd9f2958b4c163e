"""The findings of `hearth doctor counters`, in plain words."""

from hearth.commands.checkup import Finding
from hearth.core.ports.failures import Unreachable, Unusable
from hearth.server.shelf import require_driver, try_shelf
from hearth.store.shelf.address import Host, Servers, parsed


async def check_counters(address: str | None) -> list[Finding]:
    """Check each host of the setting `counters`, and write to the primary."""
    if address is None:
        return [Finding("place", "ok", "Counters are in memory only, so a restart resets them.")]
    found: list[Finding] = []
    try:
        require_driver()
        servers = parsed(address)
        found = [await _look(servers, host) for host in servers.hosts]
        if any(each.state == "trouble" for each in found):
            return found
        await try_shelf(address)
    except Unusable as error:
        return [*found, Finding("counters", "trouble", str(error))]
    if sum(each.subject == "primary" for each in found) > 1:
        text = "Several hosts accept writes, so a restart can load old counts."
        return [*found, Finding("counters", "trouble", text, "Make all but one of them replicas.")]
    return [*found, Finding("counters", "ok", "Hearth can write, read and delete values.")]


async def _look(servers: Servers, host: Host) -> Finding:
    from hearth.store.shelf.line import Line

    line = Line(servers, host)
    try:
        await line.open()
    except Unusable as error:
        return Finding(
            "host", "warning" if isinstance(error, Unreachable) else "trouble", str(error)
        )
    finally:
        await line.close()
    facts = line.facts
    engine = "valkey" if "valkey_version" in facts else "redis"
    text = f"Hearth reaches {engine.title()} {facts[f'{engine}_version']} on {host}."
    if facts.get("master_link_status") == "down":
        return Finding("replica", "warning", text, "Connect this replica to its primary.")
    return Finding("primary" if line.is_primary else "replica", "ok", text)
