// A service that registers its address under a lease, so that the entry disappears when the service does.
// With BUG=on, it registers only once, and stays unlisted after it has lost its lease.
import { once } from "node:events";
import { createServer } from "node:http";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Etcd3 } from "etcd3";

const TTL_SECONDS = 5;
const hasBug = process.env.BUG === "on";
const name = process.env.FAULTLINE_INSTANCE;
const pem = (variable) => process.env[variable] && readFileSync(process.env[variable]);
const ca = pem("ETCDCTL_CACERT");
const credentials = ca && { rootCertificate: ca, certChain: pem("ETCDCTL_CERT"), privateKey: pem("ETCDCTL_KEY") };
const etcd = new Etcd3({ hosts: process.env.ETCD_ENDPOINTS.split(","), credentials });

const server = createServer((_request, response) => response.end(name));
await once(server.listen(Number(process.env.PORT), "127.0.0.1"), "listening");

for (;;) {
  const lease = etcd.lease(TTL_SECONDS);
  const lost = once(lease, "lost");
  try {
    await lease.put(`services/${name}`).value(`127.0.0.1:${process.env.PORT}`);
    console.log("registered");
    await lost;
    console.log("lease lost");
    if (hasBug) break;
  } catch (error) {
    console.error(error.message);
    lease.release();
  }
  await sleep(1000);
}
