# The permissions that --runtime kubernetes needs, for the service account faultline/faultline. See docs/kubernetes.md.
#
#   kubectl apply -f docker/kubernetes-rbac.yaml
#
# Each run creates a namespace, so the role must be bound for the whole cluster. RBAC cannot match names by a pattern;
# the admission policy at the end (Kubernetes 1.30 or newer) confines the account to the namespaces of runs.
apiVersion: v1
kind: Namespace
metadata:
  name: faultline
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: faultline
  namespace: faultline
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: faultline
rules:
  # The run's namespace, its heartbeat, and the cleanup after killed runs.
  - { apiGroups: [""], resources: [namespaces], verbs: [create, list, patch, delete] }
  # Closes the namespace to other pods.
  - { apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [create] }
  - { apiGroups: [""], resources: [pods], verbs: [create, list] }
  # Progress.
  - { apiGroups: [""], resources: [pods/log], verbs: [get] }
  # Sends the plan, and fetches the results.
  - { apiGroups: [""], resources: [pods/exec], verbs: [get, create] }
  # Routes the links between members through the proxy.
  - { apiGroups: [""], resources: [services], verbs: [create] }
  # Only for the fan-out of hunt, sim and suite.
  - { apiGroups: [batch], resources: [jobs], verbs: [create, list, delete] }
  # Explains why a pod is pending.
  - { apiGroups: [""], resources: [events], verbs: [list] }
  # Only for --kube-pull-secret.
  - { apiGroups: [""], resources: [secrets], verbs: [create] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: faultline
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: faultline }
subjects:
  - { kind: ServiceAccount, name: faultline, namespace: faultline }
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: faultline
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: ["", networking.k8s.io, batch]
        apiVersions: ["*"]
        operations: ["*"]
        resources: [namespaces, networkpolicies, pods, pods/exec, services, secrets, jobs]
  matchConditions:
    - name: is-faultline
      expression: request.userInfo.username == "system:serviceaccount:faultline:faultline"
  validations:
    - expression: >-
        (request.resource.resource == "namespaces" ? request.name : request.namespace).matches("^faultline-[0-9a-f]{12}$")
      message: faultline may change only the namespaces of its runs
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: faultline
spec:
  policyName: faultline
  validationActions: [Deny]
