# One server for development. It has no TLS and no users, so its ports are open only to this machine.
name: graveyar
services:
  store:
    image: graveyar_db:0.9.0
    command: [serve, --insecure, --web-hosts, store]
    ports: ['127.0.0.1:4000:4000', '127.0.0.1:4001:4001']
    volumes: ['data:/data']
    restart: unless-stopped
    stop_grace_period: 30s
volumes:
  data:
