# The permissions that --runtime kubernetes needs, for the service account faultline/faultline. See docs/guide/kubernetes.md.
#
#   kubectl apply -f docker/kubernetes-rbac.yaml && kubectl apply -f docker/kubernetes-rbac-binding.yaml
#
# Each run creates a namespace, so the role must be bound for the whole cluster. RBAC cannot match names by a pattern;
# the admission policy at the end (Kubernetes 1.30 or newer) confines the account to the namespaces of runs.
# It cannot restrict reads, and a pod with a high priority class can still preempt those of other namespaces.
#
# This file grants nothing. kubectl goes on after an object that it cannot apply, so the binding has its own file.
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
  variables:
    - name: resource
      expression: request.resource.resource
    - name: creates
      expression: request.operation == "CREATE"
    # The namespace that is changed, as it was before the request.
    - name: space
      expression: >-
        variables.resource != "namespaces" ? dyn(namespaceObject) : variables.creates ? dyn(object) : dyn(oldObject)
    # Its labels after the request.
    - name: labels
      expression: >-
        (variables.resource == "namespaces" && request.operation == "UPDATE" ? dyn(object) : variables.space)
        .metadata.?labels.orValue({})
  validations:
    - expression: >-
        variables.space.metadata.name.matches("^faultline-[0-9a-f]{12}$") &&
        variables.space.metadata.?labels[?"app.kubernetes.io/managed-by"].orValue("") == "faultline"
      message: faultline may change only the namespaces of its runs
      reason: Forbidden
    # Pod Security admission then refuses privileged pods, host paths and host namespaces, also those of a Job.
    - expression: >-
        request.operation == "DELETE" ||
        variables.labels[?"pod-security.kubernetes.io/enforce"].orValue("") == "restricted" &&
        variables.labels[?"pod-security.kubernetes.io/enforce-version"].orValue("latest") == "latest"
      message: the namespace of a run must enforce the restricted Pod Security Standard
      reason: Forbidden
    # An external IP would take over the cluster's traffic to that address.
    - expression: >-
        variables.resource != "services" ||
        object.spec.type == "ClusterIP" && size(object.spec.?externalIPs.orValue([])) == 0
      message: faultline may create only Services inside the cluster
      reason: Forbidden
    - expression: variables.resource != "secrets" || object.type == "kubernetes.io/dockerconfigjson"
      message: faultline may create only pull secrets
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: faultline
spec:
  policyName: faultline
  validationActions: [Deny]
