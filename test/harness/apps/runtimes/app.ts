/**
 * An application for tests, which prints what happens to its lease, its watch and its writes. With the argument
 * `discover` it uses the members' advertised URLs. Creating the file `{data}/write` makes it send one put.
 */
import { existsSync, rmSync } from "node:fs";
import { EtcdClient } from "../../../../src/client/node.ts";
import { readClientFiles } from "../../../../src/env/node/pem.ts";

const { ETCD_ENDPOINTS = "", ETCDCTL_CACERT, ETCDCTL_USER, FAULTLINE_INSTANCE = "", DATA } = process.env;
const [username = "", password = ""] = ETCDCTL_USER?.split(":") ?? [];
const user = ETCDCTL_USER === undefined ? {} : { user: { username, password } };
const { ETCDCTL_CERT = "", ETCDCTL_KEY = "" } = process.env;
const tls = ETCDCTL_CACERT === undefined ? {} : { tls: readClientFiles(ETCDCTL_CACERT, ETCDCTL_CERT, ETCDCTL_KEY) };
let client = new EtcdClient({ endpoints: ETCD_ENDPOINTS.split(","), ...user, ...tls });
if (process.argv.includes("discover")) {
  const { members } = await client.cluster.memberList();
  client.close();
  client = new EtcdClient({ endpoints: members.flatMap(({ clientUrls }) => clientUrls), ...user, ...tls });
}

const { id } = await client.lease.grant({ ttl: 600 });
console.log(`lease ${id}`);
client.watch.watch(
  { key: "watched" },
  {
    created: () => console.log("watching"),
    events: () => undefined,
    closed: (error) => console.log(error?.compactRevision ? "compacted" : `watch ended: ${error}`),
  },
);
setInterval(async () => {
  if (!existsSync(`${DATA}/write`)) return;
  rmSync(`${DATA}/write`);
  console.log(
    await client.kv.put({ key: FAULTLINE_INSTANCE }).then(
      () => "wrote",
      () => "write failed",
    ),
  );
}, 20);
