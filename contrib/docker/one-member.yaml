# One member for development: docker compose -f contrib/docker/one-member.yaml up
services:
  etcd:
    build: { context: ../.., dockerfile: contrib/docker/Dockerfile }
    image: etcd-ts
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["data:/var/lib/etcd"]
    environment:
      ETCD_NAME: etcd
      ETCD_AUTO_JOIN: "true"
      ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd:2379
    healthcheck: { test: ["CMD", "etcdctl", "endpoint", "health"], interval: 10s }
volumes:
  data:
