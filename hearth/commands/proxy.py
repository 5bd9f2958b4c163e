"""`hearth proxy`: prints reverse proxy configurations."""

import click

from hearth.core.operator.proxy_config import PROXIES, render_proxy_configs
from hearth.util.hosts import normalize_host, parse_ip


@click.command()
@click.argument("domain")
@click.option(
    "--for",
    "wanted",
    type=click.Choice(PROXIES, case_sensitive=False),
    help="Print the configuration for this proxy only.",
)
@click.option(
    "--port", type=click.IntRange(1, 65535), default=8080, help="Hearth's port. Default: 8080."
)
def proxy(domain: str, wanted: str | None, port: int) -> None:
    """Print a reverse proxy configuration for nginx, Caddy, Traefik or Apache."""
    try:
        host = normalize_host(domain)
    except ValueError:
        host = None
    if host is None or parse_ip(host) is not None:
        raise click.BadParameter("Specify a domain such as chat.example.org.", param_hint="DOMAIN")
    lines = render_proxy_configs(host, port)
    snippets = (f"# {name}\n{lines[name]}" for name in PROXIES if wanted in (None, name))
    click.echo("\n".join(snippets), nl=False)
