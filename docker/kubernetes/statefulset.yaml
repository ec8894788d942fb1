# Three members of etcd-ts, each with a name, an address and a volume that outlive its pod.
#
#   docker build -f docker/Dockerfile --target etcd-ts -t etcd-ts:0.2.0 .     # then push it, or load it into the cluster's nodes
#   kubectl apply -f docker/kubernetes/services.yaml -f docker/kubernetes/disruption-budget.yaml -f docker/kubernetes/statefulset.yaml
#   kubectl apply -f docker/kubernetes/service-monitor.yaml                   # where the Prometheus operator runs
#   kubectl apply -f docker/kubernetes/job.yaml                               # load and checks
#
# The initial members are fixed: for five, list five names in --initial-cluster before the first start. A member that
# has lost its volume has lost its Raft votes, and must not restart under the same name with an empty one.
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
  # Updates one member at a time, and waits until it is ready again.
  updateStrategy:
    type: RollingUpdate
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
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      # Two members on one node are lost together. With fewer than three nodes, make this rule "preferred".
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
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
          image: etcd-ts:0.2.0
          imagePullPolicy: IfNotPresent
          args:
            - --name=$(POD_NAME)
            - --data-dir=/data/etcd
            - --listen-client-urls=http://0.0.0.0:2379
            - --advertise-client-urls=http://$(POD_NAME).etcd-peers:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --initial-advertise-peer-urls=http://$(POD_NAME).etcd-peers:2380
            - --initial-cluster=etcd-0=http://etcd-0.etcd-peers:2380,etcd-1=http://etcd-1.etcd-peers:2380,etcd-2=http://etcd-2.etcd-peers:2380
            - --initial-cluster-state=new
            - --initial-cluster-token=etcd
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
          # A member does not respond until it has replayed its WAL, which can take long.
          startupProbe:
            httpGet:
              path: /version
              port: client
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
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
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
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
