# In this directory, with the IP address at which users reach this host:
#
#     echo HEARTH_VOICE_ADDRESSES=203.0.113.7 >> .env
#     docker compose up --detach --wait
#     docker compose logs    # shows the setup link
#
# docs/install/docker.md covers reverse proxies, backups and upgrades.
name: hearth

services:
  hearth:
    build:
      context: ..
      dockerfile: packaging/Dockerfile
    restart: unless-stopped
    env_file:
      - path: .env
        required: false
    environment:
      # Behind Docker's NAT, Hearth only sees the container's address, which clients cannot reach.
      HEARTH_VOICE_ADDRESSES: ${HEARTH_VOICE_ADDRESSES:?set it in .env to the IP address at which users reach this host}
    # Hearth advertises its own port numbers, so both sides of each mapping must match.
    ports:
      - "80:80/tcp" # ACME challenges and the redirect to HTTPS
      - "443:443/tcp" # HTTPS, and voice for clients that cannot use UDP
      - "443:443/udp" # voice and video
      # Plain HTTP for the setup page, and then for a proxy, a tunnel or a trial. It is IPv4-only,
      # because Docker can make IPv6 clients look like a trusted proxy on this host.
      - "${HTTP_BIND:-0.0.0.0}:8080:8080/tcp"
      - "8080:8080/udp" # voice and video with a proxy, a tunnel or a trial
    volumes:
      - data:/data
    healthcheck:
      test: ["CMD", "/usr/bin/hearth", "health"]
      interval: 30s
      timeout: 15s
      start_period: 300s # An upgrade may have to snapshot and migrate the data first.
      retries: 3
    # Reaps orphaned processes, and makes SIGTERM work before Hearth has installed its handler.
    init: true
    # A single server stops within 10 seconds. A cluster node first hands off its sessions.
    stop_grace_period: 300s
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    sysctls:
      # Lets a non-root user bind ports 80 and 443. Podman does not allow that by default.
      net.ipv4.ip_unprivileged_port_start: 80
    logging:
      driver: json-file
      options:
        max-size: 10m
        max-file: "5"

volumes:
  data:
