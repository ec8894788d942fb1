// A worker that must run only once at a time. It corrects the bug of worker.mjs.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Etcd } from "faultline/client";

const pem = (variable) => process.env[variable] && readFileSync(process.env[variable], "utf8");
const ca = pem("ETCDCTL_CACERT");
const tls = ca && { ca, cert: pem("ETCDCTL_CERT"), key: pem("ETCDCTL_KEY") };
const etcd = new Etcd({ endpoints: process.env.ETCD_ENDPOINTS.split(","), tls });

for (;;) {
  let session;
  try {
    session = await etcd.session({ ttl: 3 });
    const { fence, signal } = await session.campaign("worker", process.env.FAULTLINE_INSTANCE);
    console.log(`leading with token ${fence}`);
    // The signal aborts before the lease can expire, and when a keepalive finds it revoked.
    while (!signal.aborted) await sleep(100);
    console.log("stepped down");
  } catch (error) {
    console.log(`retrying: ${error.message}`);
    await sleep(200);
  }
  await session?.close();
}
