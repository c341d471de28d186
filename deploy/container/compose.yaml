# A three-region cluster on one machine. See README.md.
name: starling

x-starling: &starling
  image: ${STARLING_IMAGE:-localhost/edge-node:latest}
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  mem_limit: 1g
  pids_limit: 1000
  stop_grace_period: 30s
  environment: &environment
    STARLING_MAX_FEATURE_LEVEL: ${STARLING_MAX_FEATURE_LEVEL:-0}
  healthcheck:
    test: [CMD, /edge-node, health, --data, /var/lib/starling]
    interval: 5s
    timeout: 6s
    start_period: 60s

# A join token admits one node within an hour. Each start creates new tokens, which joined nodes ignore.
# A new node exits and restarts until its token is there. It must not depend on these services:
# after a restart, fra-1 is not healthy before a second node runs.
x-invite: &invite
  <<: *starling
  restart: on-failure
  healthcheck: {disable: true}
  depends_on: {fra-1: {condition: service_healthy}}
  volumes: ["fra-1:/var/lib/starling", "tokens:/run/starling"]

services:
  fra-1:
    <<: *starling
    command: [run, --init, "fra,iad,sin", --advertise, "fra-1:7400"]
    environment:
      <<: *environment
      # Clients use the published ports, because service names resolve only inside the containers.
      STARLING_ADVERTISE_CLIENTS: "127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402"
      STARLING_CALL_ADDRESS: "127.0.0.1:7400"
      STARLING_NO_APP: ${STARLING_NO_APP:-false}
      STARLING_OPEN_APP: ${STARLING_OPEN_APP:-false}
      # With a new volume, fra-1 needs a token to join. It does not create a second cluster.
      STARLING_INIT_MARKER: /run/starling/created
      STARLING_TOKEN: ${STARLING_JOIN_TOKEN:-}
    ports: ["127.0.0.1:7400:7400/tcp", "127.0.0.1:7400:7400/udp"]
    volumes: ["fra-1:/var/lib/starling", "tokens:/run/starling"]

  invite-iad:
    <<: *invite
    command: [join-token, create, --data, /var/lib/starling, --region, iad, --out, /run/starling/iad]

  invite-sin:
    <<: *invite
    command: [join-token, create, --data, /var/lib/starling, --region, sin, --out, /run/starling/sin]

  iad-1:
    <<: *starling
    command: [run, --join, "fra-1:7400", --token-file, /run/starling/iad, --advertise, "iad-1:7400"]
    environment:
      <<: *environment
      STARLING_ADVERTISE_CLIENTS: "127.0.0.1:7401,127.0.0.1:7400,127.0.0.1:7402"
      STARLING_CALL_ADDRESS: "127.0.0.1:7401"
    ports: ["127.0.0.1:7401:7400/tcp", "127.0.0.1:7401:7400/udp"]
    volumes: ["iad-1:/var/lib/starling", "tokens:/run/starling:ro"]

  sin-1:
    <<: *starling
    command: [run, --join, "fra-1:7400", --token-file, /run/starling/sin, --advertise, "sin-1:7400"]
    environment:
      <<: *environment
      STARLING_ADVERTISE_CLIENTS: "127.0.0.1:7402,127.0.0.1:7400,127.0.0.1:7401"
      STARLING_CALL_ADDRESS: "127.0.0.1:7402"
    ports: ["127.0.0.1:7402:7400/tcp", "127.0.0.1:7402:7400/udp"]
    volumes: ["sin-1:/var/lib/starling", "tokens:/run/starling:ro"]

volumes:
  fra-1:
  iad-1:
  sin-1:
  tokens:
