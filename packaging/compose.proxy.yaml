# For a reverse proxy on the Docker host. Copy this file to compose.override.yaml.
# On the host's network, the proxy reaches Hearth at 127.0.0.1:8080 and keeps ports 80 and 443.
services:
  hearth:
    network_mode: host
    ports: !reset []
    sysctls: !reset {}
