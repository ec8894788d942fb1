// A scheduler of which one instance leads at a time. It uses etcd3's election with the default TTL of 60 s.
// With BUG=on, it relies on the campaign's `error` event, which etcd3 1.1.2 emits only after twice the TTL if the
// store cannot be reached.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Etcd3 } from "etcd3";

const hasBug = process.env.BUG === "on";
const pem = (variable) => process.env[variable] && readFileSync(process.env[variable]);
const ca = pem("ETCDCTL_CACERT");
const credentials = ca && { rootCertificate: ca, certChain: pem("ETCDCTL_CERT"), privateKey: pem("ETCDCTL_KEY") };
const etcd = new Etcd3({ hosts: process.env.ETCD_ENDPOINTS.split(","), credentials });
const campaign = etcd.election("scheduler").campaign(process.env.FAULTLINE_INSTANCE);
let expiry;

/** Exits, so that no work of a former leader goes on. The supervisor starts a new candidate. */
function stepDown(reason) {
  console.log(`stepped down: ${reason}`);
  process.exit(1);
}

/** Reads how long the lease still lasts, and sets a timer, which fires even without a connection. */
async function checkLease() {
  const ID = (await campaign.getCampaignKey()).split("/").at(-1);
  const sentMs = performance.now();
  const { TTL } = await etcd.leaseClient.leaseTimeToLive({ ID }, { deadline: Date.now() + 5000 });
  const remainingMs = sentMs + Number(TTL) * 1000 - performance.now();
  if (remainingMs <= 0) stepDown("the lease has ended");
  clearTimeout(expiry);
  expiry = setTimeout(stepDown, remainingMs, "the lease may have expired");
}

campaign.on("error", (error) => stepDown(error.message));
console.log("campaigning");
await campaign.wait();
if (!hasBug) await checkLease();
console.log("leading");
for (;;) {
  await sleep(2000);
  if (!hasBug) await checkLease().catch((error) => console.error(error.message));
}
