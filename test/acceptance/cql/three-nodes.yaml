# Three ScyllaDB nodes for outage.test.ts. The driver dials each node at its own address, which only a Linux host can.
# Each node needs 51,026 of the host's fs.aio-max-nr.
name: graveyar-scylla-ring
x-node: &node
  image: scylladb/scylla:${SCYLLA_VERSION:-2026.2}
  command:
    - --seeds=172.29.42.11
    - --smp=1
    - --memory=2G
    - --commitlog-sync=batch
    - --tablets-mode-for-new-keyspaces=disabled
    # A node that returns must lack plain writes too.
    - --hinted-handoff-enabled=false
  healthcheck:
    # The image gives cqlsh the address of its node.
    test: [CMD, cqlsh, --execute, SELECT key FROM system.local]
    interval: 5s
    start_period: 5m
  stop_grace_period: 1m
services:
  node-1:
    <<: *node
    networks:
      default: { ipv4_address: 172.29.42.11 }
  node-2:
    <<: *node
    networks:
      default: { ipv4_address: 172.29.42.12 }
    depends_on:
      node-1: { condition: service_healthy }
  node-3:
    <<: *node
    networks:
      default: { ipv4_address: 172.29.42.13 }
    depends_on:
      node-2: { condition: service_healthy }
networks:
  default:
    ipam:
      config:
        - subnet: 172.29.42.0/24
