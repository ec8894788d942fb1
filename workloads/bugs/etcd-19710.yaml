# etcd issue 19710: `etcd grpc-proxy` drops watch progress requests, so an API server behind it cannot serve a consistent
# read from its cache. The run fails its liveness check once requests have gone unanswered for 7 s; the rest of the
# phase is a margin for a busy host.
#
# Control: --target etcd@3.7.5, the same release without the proxy.
name: etcd-19710
description: Watchers request progress through etcd's gRPC proxy; a watcher that has caught up must get a response.
target: grpc-proxy
members: 1
clients: { progressEvery: 250ms }
phases:
  - { name: steady, open: { ratePerSecond: 20 }, duration: 20s, mix: { put: 1 } }
checks: [watch]
