# A managed cluster of three on one machine, with TLS, authentication and every capability. See docs/operate/member-sets.md.
#   openssl rand -hex 32 > deploy/containers/cluster.key
#   docker compose -f deploy/containers/compose.managed.yaml up --build --detach
# Clients in this network connect to synod-0, synod-1 and synod-2. The published ports lead to synod-0.

name: synod-managed

x-member: &member
  image: synod
  build:
    context: ../..
    dockerfile: deploy/containers/Containerfile
  entrypoint: [synod, assemble]
  command:
    - --addresses=synod-{n}
    - --size=3
    - --cluster-key=/run/secrets/cluster-key
    - --with=postgres,queues,files,zookeeper
  environment:
    SYNOD_CREDENTIALS: /var/lib/synod/data/admin.env
    # Some commands make a copy of the data, and /tmp is in memory.
    TMPDIR: /var/lib/synod
  secrets: [cluster-key]
  restart: unless-stopped
  # For PostgreSQL's parallel queries.
  shm_size: 256m
  # A member stops only when the others can do without it, or stop too.
  stop_grace_period: 10m
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    nofile: 65536
  healthcheck:
    # The image has no curl, so Node sends the request.
    test:
      - CMD
      - node
      - --eval
      - "fetch('http://127.0.0.1:2389/readyz').then((answer) => process.exit(answer.ok ? 0 : 1), () => process.exit(1))"
    interval: 10s
    timeout: 5s
    retries: 3
    start_period: 30s

services:
  synod-0:
    <<: *member
    hostname: synod-0
    ports:
      - 127.0.0.1:2379:2379
      - 127.0.0.1:2381-2388:2381-2388
      - 127.0.0.1:2383:2383/udp
    volumes: ["synod-0:/var/lib/synod"]

  synod-1:
    <<: *member
    hostname: synod-1
    volumes: ["synod-1:/var/lib/synod"]

  synod-2:
    <<: *member
    hostname: synod-2
    volumes: ["synod-2:/var/lib/synod"]

secrets:
  cluster-key:
    file: cluster.key

volumes:
  synod-0:
  synod-1:
  synod-2:
