# Runs a plan against the running cluster: load and checks, no faults. Exit code 0 completes the Job; any other fails
# it without a retry. The run's keys have their own prefix and are deleted afterwards. Reports stay on the volume.
#
#   npm run build
#   tar -c package.json package-lock.json dist/src workloads docker/kubernetes/Dockerfile | docker build -f docker/kubernetes/Dockerfile -t faultline:0.11.0 -
#   kubectl -n etcd-ts apply -f docker/kubernetes/job.yaml
#   until kubectl -n etcd-ts logs job/faultline | grep -q .; do sleep 2; done; kubectl -n etcd-ts logs -f job/faultline
#
# The loop waits for the first line, because `kubectl logs` does not wait for a pod to start.
# --yes confirms that this cluster may be put under load.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: faultline-reports
  labels:
    app.kubernetes.io/name: faultline
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 1Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: faultline
  labels:
    app.kubernetes.io/name: faultline
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 900
  ttlSecondsAfterFinished: 86400
  # A node drain is no result and is retried; any failing exit code of faultline fails the Job.
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions:
          - type: DisruptionTarget
            status: "True"
      - action: FailJob
        onExitCodes:
          containerName: faultline
          operator: NotIn
          values: [0]
  template:
    metadata:
      labels:
        app.kubernetes.io/name: faultline
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Allows time to delete the keys and write the results so far.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: faultline
          image: faultline:0.11.0
          imagePullPolicy: IfNotPresent
          args:
            - run
            - steady
            - --target
            - endpoints=etcd-0.etcd-peers:2379,etcd-1.etcd-peers:2379,etcd-2.etcd-peers:2379
            - --yes
            - --out
            - /reports
          resources:
            requests:
              cpu: "1"
              memory: 512Mi
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: reports
              mountPath: /reports
      volumes:
        - name: reports
          persistentVolumeClaim:
            claimName: faultline-reports
