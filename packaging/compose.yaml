# Builds Hearth from this clone, and runs it. In this directory:
#
#     docker compose up --detach --wait
#     docker compose logs    # shows the setup code
#
# docs/install/docker.md covers reverse proxies, backups and upgrades.
# release/registry.py derives the Compose file of a release from this one.
name: hearth

services:
  hearth:
    build:
      context: ..
      dockerfile: packaging/Dockerfile
    restart: unless-stopped
    env_file: [{ path: .env, required: false }]
    # Without a value, the setup page and the console choose the addresses.
    environment: [HEARTH_VOICE_ADDRESSES]
    ports:
      # This port is IPv4-only, because Docker can make IPv6 clients look like a trusted proxy.
      - "${HTTP_BIND-0.0.0.0}:8080:8080/tcp" # setup, then a home network, proxy or tunnel
      - "8080:8080/udp" # voice and video
      - "80:80/tcp" # These three serve HTTPS at its usual ports. Remove them with a proxy.
      - "443:443/tcp"
      - "443:443/udp"
    volumes: ["data:/data"]
    # Podman ignores the health check of an OCI image.
    healthcheck:
      test: ["CMD", "/usr/bin/hearth", "health"]
      interval: 30s
      timeout: 15s
      start_period: 300s # An upgrade may have to snapshot and migrate the data first.
      retries: 3
    # Reaps orphaned processes.
    init: true
    # A single server stops within 10 seconds. A cluster node first hands off its sessions.
    stop_grace_period: 300s
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # Lets a non-root user bind ports 80 and 443. Podman does not allow that by default.
    sysctls: { net.ipv4.ip_unprivileged_port_start: 80 }
    logging: { driver: json-file, options: { max-size: 10m, max-file: "5" } }

volumes:
  data:
