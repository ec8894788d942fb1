# Three members of etcd-ts, each with a name, an address and a volume that outlive its pod.
#
#   docker build -f docker/Dockerfile --target etcd-ts -t etcd-ts:0.1.0 .     # then push it, or load it into the cluster's nodes
#   kubectl apply -f docker/kubernetes/services.yaml -f docker/kubernetes/disruption-budget.yaml -f docker/kubernetes/statefulset.yaml
#   kubectl apply -f docker/kubernetes/service-monitor.yaml                   # where the Prometheus operator runs
#   kubectl apply -f docker/kubernetes/job.yaml                               # load and checks; see there
#
# The founders are fixed: for five members write five names into --initial-cluster, before the first start. A member whose volume is
# lost has forgotten its votes and must not come back under its name with an empty one.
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
  # Nobody serves before a majority runs, so none waits for the one before it.
  podManagementPolicy: Parallel
  # One after the other, each ready again before the next.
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
      # Two members on one node are lost together. On a cluster with fewer than three nodes make this preferred.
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
          image: etcd-ts:0.1.0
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
          # A long log takes its time: nothing answers before it is read.
          startupProbe:
            httpGet:
              path: /version
              port: client
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          # Whether the process still answers at all. Not /health: a restart does not bring a lost majority back.
          livenessProbe:
            httpGet:
              path: /version
              port: client
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # A linearizable read: a member that is cut off from the majority gets no clients from the Service. Not /health: a store that
          # is full must be reached by whoever makes room in it.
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
