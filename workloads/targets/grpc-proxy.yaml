name: grpc-proxy
description: One `etcd grpc-proxy` for each of the plan's members, in front of three members of Go etcd.
version: 3.7.5
deviations: [cached-serializable-reads, backend-member-ids, shared-watches, paced-keepalives]
# A proxy keeps sending requests to a member of etcd that is paused or partitioned, so it may lose none of those.
availability: { mayLose: { proxy: all-but-one, etcd: 0 } }
roles:
  - name: etcd
    count: 3
    command:
      - etcd@{version}
      - --name={name}
      - --data-dir={data}
      - --listen-client-urls=http://{client}
      - --advertise-client-urls=http://{client}
      - --listen-peer-urls=http://{peer}
      - --initial-advertise-peer-urls={peerUrl}
      - --initial-cluster={peers}
    argumentsFor:
      jwt: ["--auth-token=jwt,sign-method=RS256,priv-key={jwt.key},pub-key={jwt.publicKey},ttl=8760h"]
    peerDialing: socks5
    ready: leader
  - name: proxy
    command:
      ["etcd@{version}", grpc-proxy, start, "--endpoints={link.etcd}", "--listen-addr={client}",
       "--advertise-client-url={client}", "--data-dir={data}"]
    argumentsFor:
      tls: ["--cert-file={tls.cert}", "--key-file={tls.key}"]
      mutualTls: ["--trusted-ca-file={tls.clientCa}"]
      revocationList: ["--client-crl-file={tls.crl}"]
