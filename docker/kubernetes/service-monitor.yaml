# For the Prometheus operator. Scrapes through the headless Service, so that members that are not ready are included.
# If your operator selects monitors by label, add that label here.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: etcd
  labels:
    app.kubernetes.io/name: etcd-ts
    app.kubernetes.io/instance: etcd
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: etcd-ts
      app.kubernetes.io/instance: etcd
      app.kubernetes.io/component: peers
  endpoints:
    - port: client
      path: /metrics
      interval: 15s
      scrapeTimeout: 5s
