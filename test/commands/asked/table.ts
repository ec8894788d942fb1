/**
 * Everything with which a user asks for a verdict, and every command that takes a plan. crossing.test.ts fails if the
 * plan's schema or the command table has something that is in none of these lists.
 */

/** What a plan's key asks to have decided. `value` is written under the key. */
export interface Request {
  readonly key: string;
  readonly value: unknown;
  readonly threshold?: string;
  readonly pattern?: string;
  readonly check?: string;
}

export const OF_LOAD = "put.steady.max < 7s";
export const OF_CLUSTER = "cluster.run.elections < 7";
const KUBERNETES = { apiServers: 1, pageKeys: 5, listEvery: "200ms", compactEvery: "1h", keysPerLease: 1000 };

export const REQUESTS: Readonly<Record<string, Request>> = {
  "load threshold": { key: "thresholds", value: [OF_LOAD], threshold: OF_LOAD },
  "cluster threshold": { key: "thresholds", value: [OF_CLUSTER], threshold: OF_CLUSTER },
  failOnLog: { key: "failOnLog", value: ["^BUG: "], pattern: "^BUG: " },
  checks: { key: "checks", value: ["linearizable", "hashes"], check: "hashes" },
  leases: { key: "leases", value: { count: 2, ttl: "5s", keepAliveEvery: "1s" }, check: "lease" },
  kubernetes: { key: "kubernetes", value: KUBERNETES, check: "lists" },
  locks: { key: "locks", value: { clients: 2, names: 1, ttl: "6s", hold: "50ms" }, check: "lock" },
  campaigns: { key: "campaigns", value: { clients: 2, ttl: "6s" }, check: "lock" },
  api: { key: "api", value: {}, check: "lists" },
  v2: { key: "v2", value: { clients: 2 }, check: "v2" },
  recipes: { key: "recipes", value: { clients: 2, names: 1, ttl: "3s" }, check: "recipes" },
  apps: { key: "apps", value: [{ name: "app", command: ["app"], verify: ["verify"] }], check: "app-verify" },
};

/** The keys that describe the cluster or the load. The checks of the load are those of `checks`. */
export const OTHER_KEYS = words(`
  name description target runtime proxy members topology resources logLevel flags env peerTls clientTls plugins seed
  keys clients compactions phases faults epochs stopEarly`);

/** The commands that have no column in the crossing, by the reason. */
export const OTHER_COMMANDS = {
  "follow one failure or one threshold, which they name": words("shrink fixed bisect"),
  "describe a plan, and run nothing": words("validate"),
  "take no plan": words(`
    conformance merge fetch http disk pack check report init plans kinds schema sim inspect doctor worker`),
};

/** The options that ask for a verdict, apart from `--set` and `--vary`, which write a plan's keys. */
export const REQUEST_OPTIONS = {
  run: words("--threshold --thresholds"),
  capacity: words("--threshold --thresholds"),
  compare: words("--limit --thresholds --safety-plan"),
  // The tests of suites cover these.
  suite: words("--thresholds --against"),
};

export const OTHER_OPTIONS = words(`
  --set --vary --plan --target --targets --upgrade-to --runtime --proxy --rate --duration --members --workers --seed
  --repeat --budget --metric --label --out --keep --profile --csv --metrics-listen --verbose --quiet --json --junit
  --markdown --github --open --bencher --perfdash --cacert --cert --key --insecure-skip-tls-verify --user --quota
  --disposable --yes --plugin --trust --kube-context --kube-image --kubeconfig --kube-pull-secret --kube-node-selector
  --kube-start-timeout --kube-retry-timeout --kube-limits --kube-user --kube-storage-class --kube-volume-size --list
  --only --shard --known --new --parallel --pod-cpus --pod-memory --shared-nodes --phase --step --max-rate --delays
  --keep-faults --calibrate --plans --include-known-bugs --blackholes --findings --skip-shrinking --jobs --port --delay
  --loop --timeout`);

/** The commands of the crossing that refuse a running cluster, whatever the plan. asked.e2e.test.ts shows that. */
export const LAUNCHING_ONLY = words("read-modes compare hunt up");

function words(text: string): readonly string[] {
  return text.trim().split(/\s+/);
}
