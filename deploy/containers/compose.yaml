# Three members with every capability on one machine, for tests. A cluster that must survive the loss of a machine needs one machine per member.
#   docker compose -f deploy/containers/compose.yaml up --build --detach
# Clients on this machine connect to 127.0.0.1:2379, :2389 and :2399; clients in this network to http://m1:2379 and so on.
# The ports of the other capabilities lead to m1. Nothing but PostgreSQL asks for a password.

name: synod

x-member: &member
  image: synod
  build:
    context: ../..
    dockerfile: deploy/containers/Containerfile
  # Unlike on-failure, this also starts a member after a reboot.
  restart: unless-stopped
  # For PostgreSQL's parallel queries.
  shm_size: 256m
  stop_grace_period: 60s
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
      - "fetch('http://127.0.0.1:2379/readyz').then((answer) => process.exit(answer.ok ? 0 : 1), () => process.exit(1))"
    interval: 10s
    timeout: 5s
    retries: 3
    start_period: 30s

x-environment: &environment
  ETCD_DATA_DIR: /var/lib/synod/data
  # Some commands make a copy of the data, and /tmp is in memory.
  TMPDIR: /var/lib/synod
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_INITIAL_CLUSTER: m1=http://m1:2380,m2=http://m2:2380,m3=http://m3:2380
  ETCD_INITIAL_CLUSTER_TOKEN: synod-compose
  ETCD_INITIAL_CLUSTER_STATE: new
  # Hours of history to keep.
  ETCD_AUTO_COMPACTION_RETENTION: "24"
  ETCD_LISTEN_ZOOKEEPER_URLS: tcp://0.0.0.0:2181
  ETCD_LISTEN_CONSUL_URLS: http://0.0.0.0:8500
  ETCD_LISTEN_DNS_URLS: dns://0.0.0.0:8600
  ETCD_LISTEN_SQS_URLS: http://0.0.0.0:9324
  ETCD_SQS_ALLOW_UNSIGNED: "true"
  ETCD_LISTEN_S3_URLS: http://0.0.0.0:9000
  ETCD_LISTEN_WEBDAV_URLS: http://0.0.0.0:9080
  ETCD_FILES_ALLOW_ANONYMOUS: "true"
  ETCD_LISTEN_POSTGRES_URLS: tcp://0.0.0.0:5432

services:
  m1:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: m1
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m1:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://m1:2379
    ports:
      - 127.0.0.1:2379:2379
      - 127.0.0.1:2181:2181
      - 127.0.0.1:5432:5432
      - 127.0.0.1:8500:8500
      - 127.0.0.1:8600:8600/udp
      - 127.0.0.1:9000:9000
      - 127.0.0.1:9080:9080
      - 127.0.0.1:9324:9324
    volumes: ["m1:/var/lib/synod"]

  m2:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: m2
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m2:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://m2:2379
    ports: ["127.0.0.1:2389:2379"]
    volumes: ["m2:/var/lib/synod"]

  m3:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: m3
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m3:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://m3:2379
    ports: ["127.0.0.1:2399:2379"]
    volumes: ["m3:/var/lib/synod"]

volumes:
  m1:
  m2:
  m3:
