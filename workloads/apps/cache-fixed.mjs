// A cache of the keys under orders/, to which each instance also adds. It corrects the bug of cache.mjs.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Etcd } from "faultline/client";

const pem = (variable) => process.env[variable] && readFileSync(process.env[variable], "utf8");
const ca = pem("ETCDCTL_CACERT");
const tls = ca && { ca, cert: pem("ETCDCTL_CERT"), key: pem("ETCDCTL_KEY") };
const etcd = new Etcd({ endpoints: process.env.ETCD_ENDPOINTS.split(","), tls });
const prefix = "orders/";
const log = (event, fields) => console.log(JSON.stringify({ event, ...fields }));

setInterval(() => {
  const key = `${prefix}${process.env.FAULTLINE_INSTANCE}/${Date.now()}`;
  etcd.put(key, "new").catch((error) => log("error", { message: error.message }));
}, 200);

/** Fills the cache, and returns the revision from which to watch. */
async function load() {
  const { kvs, header } = await etcd.client.kv.range({ key: prefix, rangeEnd: "orders0" });
  const text = (bytes) => new TextDecoder().decode(bytes);
  log("loaded", { entries: Object.fromEntries(kvs.map(({ key, value }) => [text(key), text(value)])) });
  return header.revision + 1;
}

for (let next = null; ; ) {
  try {
    next ??= await load();
    for await (const { type, key, value, revision } of etcd.watch({ prefix, fromRevision: next })) {
      log(type, { key, value });
      next = revision + 1;
    }
  } catch (error) {
    log("error", { message: error.message });
    // A compaction has dropped changes that the cache lacks, and a restore some that it has, so it must be loaded again.
    if (error.compactRevision > 0 || error.restored) next = null;
    await sleep(200);
  }
}
