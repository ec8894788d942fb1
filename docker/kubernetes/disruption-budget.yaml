# Lets node drains and upgrades evict only one member at a time, so that the others keep a quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: etcd
  labels:
    app.kubernetes.io/name: etcd-ts
    app.kubernetes.io/instance: etcd
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: etcd-ts
      app.kubernetes.io/instance: etcd
