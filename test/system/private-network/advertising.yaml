name: advertising
description: Go etcd behind a wrapper script, which takes no address of a peer from faultline.
roles:
  - name: etcd
    count: 3
    command: [./advertising.sh, "{name}", "{data}", "{client}", "{peer}"]
    peerDialing: redirect
    ready: leader
