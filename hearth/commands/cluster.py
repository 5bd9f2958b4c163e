"""`hearth cluster`: show the nodes of a cluster, with their partitions and load."""

import sys
from pathlib import Path

import click

from hearth.commands.config import load_config, require_data


@click.command()
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of this node. Default: ./data.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON, for scripts.")
def cluster(config: Path | None, data: str | None, as_json: bool) -> None:
    """Show each node's partitions and load. Exits with 1 if the cluster has no coordinator."""
    # Only this command needs these modules.
    import msgspec

    from hearth.commands.doctor.cluster import evaluate_cluster, fetch_cluster_status, format_node

    settings = load_config(config, data)
    if settings.cluster.address is None:
        require_data(settings)
        raise click.ClickException(
            "This server is not part of a cluster: cluster.address is not set. Pass its config"
            " file with --config."
        )
    status = fetch_cluster_status(settings.server.data)
    if status is None:
        raise click.ClickException(
            f"No node is running with the data in {settings.server.data}. Start Hearth, or specify"
            " the data directory with --data."
        )
    if as_json:
        click.echo(msgspec.json.encode(status).decode())
    else:
        for node in status.nodes:
            click.echo(format_node(status, node))
        for finding in evaluate_cluster(status, settings.cluster.nodes):
            if finding.todo:
                click.echo(f"{finding.text}\n    → {finding.todo}")
    if status.owner is None:
        sys.exit(1)
