# Three members for development. They have no TLS and no users, so their ports are open only to this machine.
name: graveyar-cluster
x-member: &member
  image: graveyar_db:0.9.0
  environment:
    GRAVEYAR_INITIAL_MEMBERS: node-1=node-1:4002,node-2=node-2:4002,node-3=node-3:4002
  restart: unless-stopped
  stop_grace_period: 30s
services:
  node-1:
    <<: *member
    command: [serve, --insecure, --name, node-1]
    ports: ['127.0.0.1:4000:4000', '127.0.0.1:4001:4001']
    volumes: ['data-1:/data']
  node-2:
    <<: *member
    command: [serve, --insecure, --name, node-2]
    ports: ['127.0.0.1:4010:4000', '127.0.0.1:4011:4001']
    volumes: ['data-2:/data']
  node-3:
    <<: *member
    command: [serve, --insecure, --name, node-3]
    ports: ['127.0.0.1:4020:4000', '127.0.0.1:4021:4001']
    volumes: ['data-3:/data']
volumes:
  data-1:
  data-2:
  data-3:
