"""Configuration templates for reverse proxies that already own port 443."""

from string import Template

_NGINX = """\
# /etc/nginx/conf.d/hearth.conf
# First: certbot certonly --nginx -d $host
# Afterwards: nginx -s reload
map $$http_upgrade $$hearth_connection {
    default upgrade;
    "" "";
}

server {
    listen 443 ssl;
    listen [::]:443 ssl;
    server_name $host;
    ssl_certificate /etc/letsencrypt/live/$host/fullchain.pem;
    ssl_certificate_key /etc/letsencrypt/live/$host/privkey.pem;
    client_max_body_size 0;
    # Both logs would record URLs, which contain secret tokens, invite codes and search terms.
    access_log off;
    error_log /dev/null;

    location / {
        proxy_pass http://127.0.0.1:$port;
        proxy_http_version 1.1;
        proxy_set_header Host $$http_host;
        proxy_set_header Upgrade $$http_upgrade;
        proxy_set_header Connection $$hearth_connection;
        proxy_set_header X-Forwarded-For $$proxy_add_x_forwarded_for;
        proxy_set_header X-Forwarded-Proto $$scheme;
        proxy_set_header X-Forwarded-Host $$http_host;
        proxy_buffering off;
        proxy_request_buffering off;
        proxy_read_timeout 120s;
    }
}
"""

_CADDY = """\
# Add to the top of /etc/caddy/Caddyfile. If it has global options, merge the first block into them.
# Afterwards: systemctl reload caddy
{
	# Errors would be logged with their URLs, which contain secret tokens and search terms.
	log {
		format filter {
			wrap json
			fields {
				request delete
			}
		}
	}
}

$host {
	reverse_proxy 127.0.0.1:$port {
		flush_interval -1
	}
}
"""

_TRAEFIK = """\
# hearth.yml in the folder of the file provider
# Use the names of your entry point and your resolver.
# In a container, Traefik needs the network of the host.
# For slow uploads, raise transport.respondingTimeouts.readTimeout of the entry point.
http:
  routers:
    hearth:
      rule: Host(`$host`)
      entryPoints: [websecure]
      service: hearth
      tls:
        certResolver: letsencrypt
  services:
    hearth:
      loadBalancer:
        servers:
          - url: http://127.0.0.1:$port
"""

_APACHE = """\
# /etc/apache2/sites-enabled/hearth.conf
# First: certbot certonly --apache -d $host
# Afterwards: a2enmod ssl proxy_http headers && systemctl restart apache2
<VirtualHost *:443>
    ServerName $host
    SSLEngine on
    SSLCertificateFile /etc/letsencrypt/live/$host/fullchain.pem
    SSLCertificateKeyFile /etc/letsencrypt/live/$host/privkey.pem
    LimitRequestBody 0
    AllowEncodedSlashes NoDecode
    # Both logs would record URLs, which contain secret tokens, invite codes and search terms.
    TransferLog /dev/null
    LogLevel crit
    ProxyPreserveHost On
    RequestHeader set X-Forwarded-Proto https
    ProxyPass / http://127.0.0.1:$port/ upgrade=websocket timeout=120 nocanon
</VirtualHost>
"""

_TEMPLATES = {"nginx": _NGINX, "Caddy": _CADDY, "Traefik": _TRAEFIK, "Apache": _APACHE}

PROXIES = tuple(_TEMPLATES)

_PROXY_BY_PROCESS = {
    "nginx": "nginx",
    "openresty": "nginx",
    "caddy": "Caddy",
    "traefik": "Traefik",
    "apache2": "Apache",
    "httpd": "Apache",
}
"""The proxies by the names of their processes."""


def render_proxy_configs(host: str, port: int) -> dict[str, str]:
    """Return each proxy's configuration for a validated host name and Hearth's local port."""
    return {
        name: Template(text).substitute(host=host, port=port) for name, text in _TEMPLATES.items()
    }


def identify_proxy(program: str) -> str | None:
    """Return the proxy that a process with this name belongs to."""
    return _PROXY_BY_PROCESS.get(program)
