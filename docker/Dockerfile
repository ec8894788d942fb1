# The images of etcd-ts (the default stage) and of the embedded Toxiproxy (--target toxiproxy). They share their files.
# The base needs node, npm, sh and a user "node" with ID 1000. Without access to a registry, run docker/local-base and
# pass --build-arg BASE=faultline-base:local.
ARG BASE=node:26-bookworm-slim

FROM ${BASE} AS dependencies
WORKDIR /app
LABEL faultline.stage=dependencies
COPY docker/server/package.json ./
# npm 12 reads only package-lock.json. This file also builds other releases, and all have their lock under this name.
COPY docker/server/npm-shrinkwrap.json package-lock.json
RUN npm ci --omit=dev --ignore-scripts --no-audit --no-fund --update-notifier=false

FROM ${BASE} AS programs
WORKDIR /app
ENV NODE_ENV=production
COPY --from=dependencies /app/ ./
COPY docker/server/health.js ./
RUN mkdir /data && chown node:node /data \
 && ln -s /app/dist/src/etcd/main.js /usr/local/bin/etcd-ts \
 && ln -s /app/dist/src/etcdctl/main.js /usr/local/bin/etcdctl-ts
COPY dist/src/base dist/src/base
COPY dist/src/env dist/src/env
COPY dist/src/proto dist/src/proto
COPY dist/src/grpc dist/src/grpc
COPY dist/src/client dist/src/client
COPY dist/src/etcdctl dist/src/etcdctl
COPY dist/src/etcd dist/src/etcd
COPY dist/src/toxiproxy dist/src/toxiproxy
COPY dist/src/bundle dist/src/bundle
# A code cache is valid for one Node release, and the image's may not be the one that built the bundles.
RUN node dist/src/bundle/cache-main.js
USER node

FROM programs AS toxiproxy
# Node runs DNS lookups on half of these threads, and the lookup of each stopped member can block one.
ENV UV_THREADPOOL_SIZE=32
EXPOSE 8474
HEALTHCHECK --interval=15s --timeout=5s --start-period=10s CMD ["node", "/app/health.js", "http://127.0.0.1:8474/version"]
ENTRYPOINT ["node", "--enable-source-maps", "/app/dist/src/toxiproxy/main.js"]

# A drop-in replacement for etcd's official image, for manifests such as kubeadm's. etcd and etcdctl are on the PATH.
# It runs as root by default, because etcd's files are often readable only by root.
#   docker build --file docker/Dockerfile --target etcd --tag etcd-ts:etcd .
FROM programs AS etcd
ENV NODE_OPTIONS="--enable-source-maps --v8-pool-size=1"
USER root
RUN ln -s /app/dist/src/etcd/main.js /usr/local/bin/etcd \
 && ln -s /app/dist/src/etcdctl/main.js /usr/local/bin/etcdctl
EXPOSE 2379 2380
CMD ["etcd"]

# The server with a seeded bug, for --target mutant:NAME. The first argument is the name of the mutant.
FROM programs AS etcd-ts-mutant
COPY dist/src/mutants dist/src/mutants
ENTRYPOINT ["node", "--enable-source-maps", "--v8-pool-size=1", "--", "/app/dist/src/mutants/main.js"]

FROM programs AS etcd-ts
EXPOSE 2379 2380
HEALTHCHECK --interval=15s --timeout=5s --start-period=10s CMD ["node", "/app/health.js", "http://127.0.0.1:2379/health"]
ENTRYPOINT ["node", "--enable-source-maps", "--v8-pool-size=1", "--", "/app/dist/src/etcd/main.js"]
