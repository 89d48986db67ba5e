# One server on one ScyllaDB node, for development. Neither has TLS or users, so the ports are open only to this machine.
name: graveyar-scylla
x-graveyar: &graveyar
  image: graveyar_db:0.9.0
  environment:
    GRAVEYAR_CQL_CONTACT_POINTS: database:9042
    GRAVEYAR_CQL_DATACENTER: datacenter1
    GRAVEYAR_CQL_KEYSPACE: graveyar
services:
  database:
    image: scylladb/scylla:${SCYLLA_VERSION:-2026.2}
    command:
      - --smp=1
      - --memory=2G
      - --commitlog-sync=batch
      # With "enforced", new keyspaces have tablets.
      - --tablets-mode-for-new-keyspaces=${SCYLLA_TABLETS:-disabled}
    ports: ['127.0.0.1:9042:9042']
    volumes: ['data:/var/lib/scylla']
    healthcheck:
      test: [CMD, cqlsh, database, --execute, SELECT key FROM system.local]
      interval: 10s
      start_period: 5m
    restart: unless-stopped
    stop_grace_period: 1m
  init:
    <<: *graveyar
    command: [cql, init, --create-keyspace, '1']
    depends_on:
      database: { condition: service_healthy }
  store:
    <<: *graveyar
    command: [serve, --storage, cql, --insecure, --web-hosts, store]
    depends_on:
      init: { condition: service_completed_successfully }
    ports: ['127.0.0.1:4000:4000', '127.0.0.1:4001:4001']
    restart: unless-stopped
    stop_grace_period: 30s
volumes:
  data:
