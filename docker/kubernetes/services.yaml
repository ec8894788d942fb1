# DNS names for the members, and one address for clients.
#
# The headless Service gives each member a name such as etcd-0.etcd-peers. It includes members that are not ready,
# because none can become ready before they have found each other.
apiVersion: v1
kind: Service
metadata:
  name: etcd-peers
  labels:
    app.kubernetes.io/name: etcd-ts
    app.kubernetes.io/instance: etcd
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: etcd-ts
    app.kubernetes.io/instance: etcd
  ports:
    - name: client
      port: 2379
      targetPort: client
    - name: peer
      port: 2380
      targetPort: peer
---
# For clients: any ready member. faultline cannot use it, because it must know which member serves each request.
apiVersion: v1
kind: Service
metadata:
  name: etcd
  labels:
    app.kubernetes.io/name: etcd-ts
    app.kubernetes.io/instance: etcd
    app.kubernetes.io/component: clients
spec:
  selector:
    app.kubernetes.io/name: etcd-ts
    app.kubernetes.io/instance: etcd
  ports:
    - name: client
      port: 2379
      targetPort: client
