# Grants the role of kubernetes-rbac.yaml. Apply it only after that file has been applied without an error: without its
# admission policy, the account could delete any namespace and run privileged pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: faultline
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: faultline }
subjects:
  - { kind: ServiceAccount, name: faultline, namespace: faultline }
