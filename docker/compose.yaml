# A three-member etcd-ts cluster for experiments, with Toxiproxy on every link:
#   docker compose -f docker/compose.yaml up --build
# In a checkout, run `npm run build` first. Without access to an image registry, run docker/local-base and set
# FAULTLINE_BASE_IMAGE=faultline-base:local. Then, for example:
#   etcdctl --endpoints 127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379 put greeting hello
#   docker compose -f docker/compose.yaml exec n1 etcdctl-ts get greeting
#   curl -s 127.0.0.1:8474/proxies
#   curl -s -X POST 127.0.0.1:8474/proxies/peer-n1-n2 -d '{"enabled": false}'     # cuts the link from n1 to n2
#   curl -s -X POST 127.0.0.1:8474/reset
#
# Each member shares its network only with the proxy, so it cannot bypass it. proxies.json defines a client proxy for
# each member and a peer proxy for each ordered pair: nI dials nJ at the proxy's port 140IJ.

x-base: &base { BASE: "${FAULTLINE_BASE_IMAGE:-node:26-bookworm-slim}" }

# Only n1 builds the members' image, because parallel builds of one tag can fail with "already exists".
x-member: &member
  image: faultline-compose-etcd-ts
  pull_policy: never
  depends_on: [toxiproxy]

x-cluster: &cluster
  ETCD_INITIAL_CLUSTER: n1=http://n1.member.test:2380,n2=http://n2.member.test:2380,n3=http://n3.member.test:2380
  ETCD_INITIAL_CLUSTER_STATE: new
  ETCD_INITIAL_CLUSTER_TOKEN: compose
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380

services:
  toxiproxy:
    build: { context: .., dockerfile: docker/Dockerfile, target: toxiproxy, args: *base }
    image: faultline-compose-toxiproxy
    command: ["-host", "0.0.0.0", "-config", "/proxies.json"]
    volumes: ["./proxies.json:/proxies.json:ro"]
    ports:
      - 127.0.0.1:8474:8474
      - 127.0.0.1:2379:12380
      - 127.0.0.1:22379:12381
      - 127.0.0.1:32379:12382
    networks: [n1, n2, n3]

  n1:
    <<: *member
    build: { context: .., dockerfile: docker/Dockerfile, target: etcd-ts, args: *base }
    environment:
      <<: *cluster
      ETCD_NAME: n1
      ETCD_DATA_DIR: /data/n1
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n1.member.test:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://127.0.0.1:2379
      ETCD_PEER_DIAL_OVERRIDE: n2=http://toxiproxy:14012,n3=http://toxiproxy:14013
    networks: { n1: { aliases: [n1.member.test] } }
    volumes: ["n1:/data"]

  n2:
    <<: *member
    environment:
      <<: *cluster
      ETCD_NAME: n2
      ETCD_DATA_DIR: /data/n2
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n2.member.test:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://127.0.0.1:22379
      ETCD_PEER_DIAL_OVERRIDE: n1=http://toxiproxy:14021,n3=http://toxiproxy:14023
    networks: { n2: { aliases: [n2.member.test] } }
    volumes: ["n2:/data"]

  n3:
    <<: *member
    environment:
      <<: *cluster
      ETCD_NAME: n3
      ETCD_DATA_DIR: /data/n3
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n3.member.test:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://127.0.0.1:32379
      ETCD_PEER_DIAL_OVERRIDE: n1=http://toxiproxy:14031,n2=http://toxiproxy:14032
    networks: { n3: { aliases: [n3.member.test] } }
    volumes: ["n3:/data"]

networks: { n1: {}, n2: {}, n3: {} }

volumes: { n1: {}, n2: {}, n3: {} }
