// A worker that must run only once at a time. It corrects the bug of worker.mjs.
import { setTimeout as sleep } from "node:timers/promises";
import { Etcd } from "faultline/client";

const etcd = new Etcd({ endpoints: process.env.ETCD_ENDPOINTS.split(",") });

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
