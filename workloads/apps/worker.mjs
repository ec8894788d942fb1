// A worker that must run only once at a time. It has a bug, which worker-fixed.mjs corrects.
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
    const { fence } = await session.campaign("worker", process.env.FAULTLINE_INSTANCE);
    console.log(`leading with token ${fence}`);
    // The bug: the worker never looks at its lease again.
    for (;;) await sleep(100);
  } catch (error) {
    console.log(`retrying: ${error.message}`);
    await sleep(200);
  }
  await session?.close();
}
