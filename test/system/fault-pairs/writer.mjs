// An application that keeps writing, so that it always has a response to lose.
import { setTimeout as sleep } from "node:timers/promises";
import { Etcd } from "faultline/client";

const etcd = new Etcd({ endpoints: process.env.ETCD_ENDPOINTS.split(",") });
for (;;) {
  await etcd.put("writer", "value", { timeoutMs: 500 }).catch((error) => console.log(error.message));
  await sleep(100);
}
