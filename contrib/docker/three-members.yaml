# A cluster of three on one machine, to try things out: docker compose -f contrib/docker/three-members.yaml up
# A member whose volume is deleted replaces itself. docs/auto-join.md also explains how to add and remove members.
x-etcd: &etcd
  build: { context: ../.., dockerfile: contrib/docker/Dockerfile }
  image: etcd-ts
  healthcheck: { test: ["CMD", "etcdctl", "endpoint", "health"], interval: 10s }
x-cluster: &cluster
  ETCD_AUTO_JOIN: "true"
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380
  ETCD_INITIAL_CLUSTER_TOKEN: three-members
services:
  etcd1:
    <<: *etcd
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["data1:/var/lib/etcd"]
    environment:
      <<: *cluster
      ETCD_NAME: etcd1
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd1:2380
  etcd2:
    <<: *etcd
    volumes: ["data2:/var/lib/etcd"]
    environment:
      <<: *cluster
      ETCD_NAME: etcd2
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd2:2380
  etcd3:
    <<: *etcd
    volumes: ["data3:/var/lib/etcd"]
    environment:
      <<: *cluster
      ETCD_NAME: etcd3
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd3:2380
volumes:
  data1:
  data2:
  data3:
