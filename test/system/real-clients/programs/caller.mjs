// Makes steady calls with npm's etcd3 or with faultline's client, as the argument says, and logs each one. ../plan.ts
// describes the variables and the lines.
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";

const { ETCD_ENDPOINTS, FAULTLINE_INSTANCE, INTERVAL_MS, REQUEST, RETRIES, TIMEOUT_MS } = process.env;
const endpoints = ETCD_ENDPOINTS.split(",");
const timeoutMs = Number(TIMEOUT_MS);
/** By key. Each call has its own key, because that is all by which the libraries' hooks can tell calls apart. */
const attempts = new Map();

function countAttempt(bytes) {
  const key = Buffer.from(bytes).toString();
  attempts.set(key, attempts.get(key) + 1);
}

function npmEtcd3() {
  // Only `require` searches NODE_PATH.
  const require = createRequire(import.meta.url);
  const { Etcd3 } = require("etcd3");
  const { noop } = require("cockatiel");
  const etcd = new Etcd3({
    hosts: endpoints,
    faultHandling: RETRIES === "off" ? { global: noop, host: () => noop } : undefined,
    defaultCallOptions({ params }) {
      countAttempt(params.key);
      return { deadline: Date.now() + timeoutMs };
    },
  });
  return (key) => (REQUEST === "put" ? etcd.put(key).value("value").exec() : etcd.get(key).string());
}

async function ownClient() {
  const { Etcd } = await import("faultline/client");
  const own = endpoints[Number(FAULTLINE_INSTANCE.at(-1)) - 1];
  const counter = ({ request }, next) => {
    countAttempt(request.key);
    return next();
  };
  const routing = RETRIES === "off" ? { endpoints: [own], pinned: true } : { endpoints };
  const etcd = new Etcd({ ...routing, timeoutMs, interceptors: [counter] });
  return (key) => (REQUEST === "put" ? etcd.put(key, "value") : etcd.get(key));
}

const send = await { etcd3: npmEtcd3, faultline: ownClient }[process.argv[2]]();

async function call(key) {
  const startMs = Date.now();
  attempts.set(key, 0);
  const error = await send(key).then(() => null, String);
  console.log(JSON.stringify({ startMs, attempts: attempts.get(key), error }));
  attempts.delete(key);
}

// `setInterval` would fall behind on a busy host.
const firstMs = performance.now();
for (let number = 0; ; number++) {
  await sleep(Math.max(0, firstMs + number * Number(INTERVAL_MS) - performance.now()));
  void call(`calls/${number}`);
}
