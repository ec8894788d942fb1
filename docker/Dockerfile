# The server's image, and that of the embedded Toxiproxy (--target toxiproxy): the same files, another program.
# Any base that has node, npm, sh and a user "node" with id 1000 will do; where no registry answers, docker/local-base makes one:
# --build-arg BASE=faultline-base:local.
ARG BASE=node:20-bookworm-slim

FROM ${BASE} AS dependencies
WORKDIR /app
LABEL faultline.stage=dependencies
COPY docker/server/package.json docker/server/npm-shrinkwrap.json ./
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
USER node

FROM programs AS toxiproxy
# Node looks names up on half of these threads, and each member that is down may keep one waiting.
ENV UV_THREADPOOL_SIZE=32
EXPOSE 8474
HEALTHCHECK --interval=15s --timeout=5s --start-period=10s CMD ["node", "/app/health.js", "http://127.0.0.1:8474/version"]
ENTRYPOINT ["node", "--enable-source-maps", "/app/dist/src/toxiproxy/main.js"]

# In the place of etcd's own image, in manifests as kubeadm's: etcd and etcdctl are on the PATH, and run as root unless the manifest says
# otherwise, as files of an etcd may be root's alone.
#   docker build --file docker/Dockerfile --target etcd --tag etcd-ts:etcd .
FROM programs AS etcd
ENV NODE_OPTIONS="--enable-source-maps --v8-pool-size=1"
USER root
RUN ln -s /app/dist/src/etcd/main.js /usr/local/bin/etcd \
 && ln -s /app/dist/src/etcdctl/main.js /usr/local/bin/etcdctl
EXPOSE 2379 2380
CMD ["etcd"]

# Broken on purpose, for --target mutant:NAME: the first argument says how.
FROM programs AS etcd-ts-mutant
COPY dist/src/mutants dist/src/mutants
ENTRYPOINT ["node", "--enable-source-maps", "--v8-pool-size=1", "/app/dist/src/mutants/main.js"]

FROM programs AS etcd-ts
EXPOSE 2379 2380
HEALTHCHECK --interval=15s --timeout=5s --start-period=10s CMD ["node", "/app/health.js", "http://127.0.0.1:2379/health"]
ENTRYPOINT ["node", "--enable-source-maps", "--v8-pool-size=1", "/app/dist/src/etcd/main.js"]
