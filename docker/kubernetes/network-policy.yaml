# Whatever reaches the peer port can act as a member, so only the members may. This needs a network plugin that enforces
# policies.
#
# Apply it only where no other policy selects the members, as in a new namespace. Policies add up, so its second rule
# would open the client port to everything, even under a default-deny policy. If you have a policy of your own, copy the
# first rule into it instead.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: etcd
  labels:
    app.kubernetes.io/name: etcd-ts
    app.kubernetes.io/instance: etcd
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: etcd-ts
      app.kubernetes.io/instance: etcd
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: etcd-ts
              app.kubernetes.io/instance: etcd
      ports:
        - { protocol: TCP, port: 2380 }
    # A policy closes every port that it does not name, so this rule leaves the others open, as for a metrics port or a
    # sidecar. The client port has an entry of its own, because some plugins ignore endPort.
    - ports:
        - { protocol: TCP, port: 2379 }
        - { protocol: TCP, port: 1, endPort: 2378 }
        - { protocol: TCP, port: 2381, endPort: 65535 }
        - { protocol: UDP }
        - { protocol: SCTP }
