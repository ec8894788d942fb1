# Three members of etcd-ts, each with a name, an address and a volume that outlive its pod.
#
#   docker build -f docker/Dockerfile --target etcd-ts -t etcd-ts:0.11.0 .     # then push it, or load it into the cluster's nodes
#   kubectl create namespace etcd-ts &&
#     kubectl -n etcd-ts apply -f docker/kubernetes/network-policy.yaml -f docker/kubernetes/services.yaml -f docker/kubernetes/disruption-budget.yaml -f docker/kubernetes/statefulset.yaml
#   kubectl -n etcd-ts apply -f docker/kubernetes/service-monitor.yaml        # where the Prometheus operator runs
#   kubectl -n etcd-ts apply -f docker/kubernetes/job.yaml                    # load and checks
#
# Use a new namespace: most objects are named etcd, and would replace those of another etcd, such as a Helm release's.
# Keep port 2380 closed to other pods, with network-policy.yaml or with a policy of your own.
# The members follow `kubectl scale`, and a pod that has lost its volume joins as a new member: see docs/etcd-ts/server.md.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: etcd
---
# A member reads the number of replicas, to tell a scale-down from a restart.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: etcd
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [etcd]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: etcd
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: etcd
subjects:
  - kind: ServiceAccount
    name: etcd
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
  labels:
    app.kubernetes.io/name: etcd-ts
    app.kubernetes.io/instance: etcd
spec:
  serviceName: etcd-peers
  replicas: 3
  # No member is ready before a quorum runs, so the pods must not wait for each other.
  podManagementPolicy: Parallel
  # Updates one member at a time, and waits until it has been ready long enough for clients to reconnect to it.
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: etcd-ts
      app.kubernetes.io/instance: etcd
  template:
    metadata:
      labels:
        app.kubernetes.io/name: etcd-ts
        app.kubernetes.io/instance: etcd
    spec:
      serviceAccountName: etcd
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      # As a container's first process, the server would miss a SIGTERM that arrives before it has a handler.
      shareProcessNamespace: true
      # Members on one node are lost together. Three members need three nodes; five run on three as 2, 2 and 1, which
      # still survives the loss of a node. With fewer nodes, remove minDomains.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          minDomains: 3
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: etcd-ts
              app.kubernetes.io/instance: etcd
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: etcd
          image: etcd-ts:0.11.0
          imagePullPolicy: IfNotPresent
          args:
            - --name=$(POD_NAME)
            - --data-dir=/data/etcd
            - --listen-client-urls=http://0.0.0.0:2379
            - --advertise-client-urls=http://$(POD_NAME).etcd-peers:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --initial-advertise-peer-urls=http://$(POD_NAME).etcd-peers:2380
            - --statefulset
            # Time for the nodes to take a terminating pod out of the Service.
            - --shutdown-delay=5s
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
          ports:
            - name: client
              containerPort: 2379
            - name: peer
              containerPort: 2380
          # A member does not respond until it has replayed its WAL or found its cluster, which can take long.
          startupProbe:
            httpGet:
              path: /version
              port: client
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 600
          # Checks only that the process responds. Not /health, because a restart does not restore a lost quorum.
          livenessProbe:
            httpGet:
              path: /version
              port: client
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # A linearizable read, so a partitioned member gets no clients from the Service. Not /health, because a
          # store that is out of space must stay reachable for compaction and defragmentation.
          readinessProbe:
            httpGet:
              path: /readyz
              port: client
            periodSeconds: 1
            timeoutSeconds: 3
            failureThreshold: 5
          resources:
            requests:
              cpu: 500m
              memory: 512Mi
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 8Gi
