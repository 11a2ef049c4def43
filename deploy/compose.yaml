# Three nodes with replicated JetStream, for development. They ask for no login, so their ports are published on loopback only.
#   docker compose -f deploy/compose.yaml up --wait
# Clients connect to 4222, 4223 and 4224, and the dashboard is at http://127.0.0.1:8222/ui. See docs/guides/container.md.
name: troupe

x-node: &node
  image: troupe
  pull_policy: never # n1 builds it
  # The flags that all nodes share. Without --no_advertise they would send the host's clients to the containers' addresses.
  entrypoint:
    - troupe
    - --jetstream
    - --store_dir=/data
    - --http_port=8222
    - --cluster_name=troupe
    - --cluster=nats://0.0.0.0:6222
    - --routes=nats://n1:6222,nats://n2:6222,nats://n3:6222
    - --no_advertise
  environment:
    TROUPE_HEALTH_PATH: /healthz # healthy once JetStream has a leader and the node's replicas are current
  restart: unless-stopped
  stop_grace_period: 1m
  read_only: true
  cap_drop: [ALL]

services:
  n1:
    <<: *node
    build: { context: .., dockerfile: deploy/Dockerfile }
    command: [--server_name=n1]
    ports: ["127.0.0.1:4222:4222", "127.0.0.1:8222:8222"]
    volumes: ["n1:/data"]
  n2:
    <<: *node
    command: [--server_name=n2]
    ports: ["127.0.0.1:4223:4222", "127.0.0.1:8223:8222"]
    volumes: ["n2:/data"]
  n3:
    <<: *node
    command: [--server_name=n3]
    ports: ["127.0.0.1:4224:4222", "127.0.0.1:8224:8222"]
    volumes: ["n3:/data"]

volumes:
  n1:
  n2:
  n3:
