# A three-node cluster on one host, for a trial. In this directory:
#
#     echo "HEARTH_SECRET=$(openssl rand -hex 32)" >> .env
#     docker compose --file compose.cluster.yaml up --detach --wait
#     docker compose --file compose.cluster.yaml exec node1 hearth admin claim
#
# The nodes listen on 127.0.0.1, ports 8081 to 8083. Each engine runs once, so only the Hearth
# nodes are redundant. docs/scale/cluster.md describes a production setup.
name: hearth-cluster

x-settings: &settings
  HEARTH_CLUSTER_KEY: ${HEARTH_SECRET:?set it in .env to a long random string}
  HEARTH_HTTP_PUBLIC_URL: http://127.0.0.1:8081
  HEARTH_STORAGE_METADATA: postgresql://hearth:${HEARTH_SECRET}@postgres/hearth
  HEARTH_STORAGE_MESSAGES: cassandra://cassandra/hearth
  HEARTH_STORAGE_COUNTERS: valkey://:${HEARTH_SECRET}@valkey
  HEARTH_STORAGE_FILES: s3://hearth
  HEARTH_STORAGE_S3_ENDPOINT: http://s3:8333
  HEARTH_STORAGE_S3_KEY_ID: hearth
  HEARTH_STORAGE_S3_SECRET: ${HEARTH_SECRET}
  HEARTH_VOICE_ADDRESSES: 127.0.0.1

x-node: &node
  build:
    context: ..
    dockerfile: packaging/Dockerfile
  restart: unless-stopped
  init: true
  stop_grace_period: 300s # A node first hands over its partitions and sessions.
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  depends_on:
    postgres: {condition: service_healthy}
    cassandra: {condition: service_healthy}
    valkey: {condition: service_started}
    s3: {condition: service_healthy}

services:
  node1:
    <<: *node
    environment:
      <<: *settings
      HEARTH_CLUSTER_NAME: node1
      HEARTH_CLUSTER_ADDRESS: 172.29.0.11:7000
      HEARTH_HTTP_LISTEN: 0.0.0.0:8081
    networks:
      default: {ipv4_address: 172.29.0.11}
    ports: ["127.0.0.1:8081:8081/tcp", "127.0.0.1:8081:8081/udp"]
    volumes: ["node1:/data"]

  node2:
    <<: *node
    environment:
      <<: *settings
      HEARTH_CLUSTER_NAME: node2
      HEARTH_CLUSTER_ADDRESS: 172.29.0.12:7000
      HEARTH_HTTP_LISTEN: 0.0.0.0:8082
    networks:
      default: {ipv4_address: 172.29.0.12}
    ports: ["127.0.0.1:8082:8082/tcp", "127.0.0.1:8082:8082/udp"]
    volumes: ["node2:/data"]

  node3:
    <<: *node
    environment:
      <<: *settings
      HEARTH_CLUSTER_NAME: node3
      HEARTH_CLUSTER_ADDRESS: 172.29.0.13:7000
      HEARTH_HTTP_LISTEN: 0.0.0.0:8083
    networks:
      default: {ipv4_address: 172.29.0.13}
    ports: ["127.0.0.1:8083:8083/tcp", "127.0.0.1:8083:8083/udp"]
    volumes: ["node3:/data"]

  postgres:
    image: postgres:15
    restart: unless-stopped
    environment:
      POSTGRES_USER: hearth
      POSTGRES_PASSWORD: ${HEARTH_SECRET}
    volumes: ["postgres:/var/lib/postgresql/data"]
    healthcheck:
      # During initialization, a temporary server listens only on the Unix socket.
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, hearth]
      interval: 5s
      start_period: 60s

  cassandra:
    image: cassandra:5.0
    restart: unless-stopped
    environment:
      MAX_HEAP_SIZE: 1G
      HEAP_NEWSIZE: 256M
    volumes: ["cassandra:/var/lib/cassandra"]
    healthcheck:
      # Creating the keyspace is idempotent, and succeeds once Cassandra accepts queries.
      test:
        - CMD
        - cqlsh
        - --execute
        - >-
          CREATE KEYSPACE IF NOT EXISTS hearth
          WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 1}
      interval: 15s
      start_period: 300s

  valkey:
    image: valkey/valkey:9
    restart: unless-stopped
    command: [valkey-server, --save, "", --requirepass, "${HEARTH_SECRET}"]

  s3:
    image: chrislusf/seaweedfs:4.18
    restart: unless-stopped
    command: [server, -s3, -master.telemetry=false]
    environment:
      AWS_ACCESS_KEY_ID: hearth
      AWS_SECRET_ACCESS_KEY: ${HEARTH_SECRET}
    volumes: ["s3:/data"]
    healthcheck:
      test: >-
        echo s3.bucket.list | weed shell | grep -q hearth
        || { echo s3.bucket.create -name hearth | weed shell; false; }
      interval: 10s
      start_period: 120s

networks:
  default:
    ipam:
      # Nodes identify each other by IP address. Docker assigns the engines' from `ip_range`.
      config: [{subnet: 172.29.0.0/24, ip_range: 172.29.0.128/25}]

volumes:
  node1:
  node2:
  node3:
  postgres:
  cassandra:
  s3:
