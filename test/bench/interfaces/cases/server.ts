/** etcd-ts's start, and the commands of etcdctl-ts. Of a group such as `lease`, those whose work grows have a case. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, statSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { launchCluster } from "../../../../src/index.ts";
import { freePorts } from "../../../support/etcd-server.ts";
import { type Call, type Case, countOf, type Place, times, word } from "../case.ts";
import { dataDirectory, LAST_KEY, PREFIX, type Store, store } from "../inputs/store.ts";

const ETCDCTL = fileURLToPath(new URL("../../../../src/etcdctl/main.js", import.meta.url));
const KEYS = [10_000, "keys"] as const;
const INTERRUPTED = [0, 130];

/** A command on a running member. The member has `size` keys if that is the unit, and otherwise one. */
function onStore(
  name: string,
  small: Case["small"],
  call: (size: number, store: Store, place: Place) => Call | Promise<Call>,
): Case {
  return {
    name: `etcdctl-ts ${name}`,
    small,
    async prepare(place, size) {
      const running = await store(place, small?.[1] === "keys" ? size : 1);
      const { args, ...rest } = await call(size, running, place);
      return { ...rest, args: ["--endpoints", running.endpoint, "--command-timeout", "1m", ...args] };
    },
  };
}

function simple(name: string, args: Call["args"], proof: RegExp, small?: Case["small"]): Case {
  return onStore(name, small, () => ({ args, proof }));
}

async function repeat(count: number, request: (index: number) => Promise<unknown>): Promise<void> {
  for (let first = 0; first < count; first += 100)
    await Promise.all(times(Math.min(100, count - first), (i) => request(first + i)));
}

function snapshot(place: Place, keys: number): Promise<string> {
  return place.copy(`snapshot-${keys}`, async (file) => {
    const { endpoint } = await store(place, keys);
    execFileSync(process.execPath, [ETCDCTL, "--endpoints", endpoint, "snapshot", "save", file], { stdio: "pipe" });
  });
}

export const SERVER_CASES: readonly Case[] = [
  {
    name: "etcd-ts: start and stop",
    small: KEYS,
    async prepare(place, keys) {
      const [clients, peers] = (await freePorts(place, 2)).map((port) => `http://127.0.0.1:${port}`);
      const urls = ["--listen-client-urls", clients, "--advertise-client-urls", clients, "--listen-peer-urls", peers];
      const ready = /ready to serve client requests/;
      return {
        args: ["--name=n1", "--data-dir", await dataDirectory(place, keys), ...urls],
        until: ready,
        proof: ready,
      };
    },
  },
  {
    name: "faultline inspect",
    small: KEYS,
    prepare: async (place, keys) => ({ args: [await dataDirectory(place, keys)], proof: /^wal\/\S+\.wal /m }),
  },
  ...["simple", "json", "fields", "protobuf"].map((format) =>
    onStore(`get: -w ${format}`, [2000, "keys"], (keys) => ({
      args: [PREFIX, "--prefix", "-w", format],
      proof: (stdout) => countOf(stdout, format === "json" ? '"key"' : PREFIX) === keys,
    })),
  ),
  onStore("put", [100_000, "bytes"], (bytes, _, place) => ({
    args: ["key"],
    stdin: word(place.prng("value"), bytes),
    proof: /^OK/,
  })),
  onStore("del", [2000, "keys"], (keys) => ({
    args: [PREFIX, "--prefix", "--prev-kv"],
    proof: (stdout) => countOf(stdout, PREFIX) === keys,
  })),
  onStore("txn", [12, "puts"], (puts, _, place) => ({
    args: [],
    stdin: `\n${times(puts, (i) => `put key-${i} "${word(place.prng("value"), 8000)}"\n`).join("")}\n\n`,
    proof: (stdout) => countOf(stdout, "OK") === puts,
  })),
  ...["simple", "json"].map((format) =>
    onStore(`watch: -w ${format}`, [5000, "keys"], (keys) => ({
      args: [PREFIX, "--prefix", "--rev", 1, "-w", format],
      until: new RegExp(RegExp.escape(format === "json" ? btoa(LAST_KEY) : LAST_KEY)),
      exitCodes: INTERRUPTED,
      proof: (stdout) => countOf(stdout, format === "json" ? '"key"' : PREFIX) === keys,
    })),
  ),
  onStore("make-mirror", [100, "keys"], async (keys, _, place) => {
    const { endpoint, client } = await store(place, 1);
    const copied = async () => (await client.kv.range({ key: "copy/", rangeEnd: "copy0", countOnly: true })).count;
    return {
      args: ["--prefix", PREFIX, "--dest-prefix", "copy/", endpoint],
      until: async () => (await copied()) === keys,
      exitCodes: INTERRUPTED,
      proof: async () => (await copied()) === keys,
    };
  }),
  simple("compaction", [2, "--physical"], /compacted revision 2/, KEYS),
  simple("defrag", [], /Finished defragmenting/, KEYS),
  simple("endpoint hashkv", [], /127\.0\.0\.1:\d+, \d+/, KEYS),
  onStore("snapshot save", KEYS, (keys, _, place) => ({
    args: ["saved.db"],
    proof: () => statSync(place.path("saved.db")).size > 100 * keys,
  })),
  {
    name: "etcdctl-ts snapshot status",
    small: KEYS,
    prepare: async (place, keys) => ({
      args: [await snapshot(place, keys), "-w", "json"],
      proof: (stdout) => JSON.parse(stdout).totalKey >= keys,
    }),
  },
  {
    name: "etcdctl-ts snapshot restore",
    small: KEYS,
    prepare: async (place, keys) => ({
      args: [await snapshot(place, keys), "--data-dir", "restored"],
      proof: () => existsSync(place.path("restored")),
    }),
  },
  onStore("lease list", [1000, "leases"], async (leases, { client }) => {
    await repeat(leases, () => client.lease.grant({ ttl: 600 }));
    return { args: [], proof: new RegExp(`found ${leases} leases`) };
  }),
  onStore("user list", [100, "users"], async (users, { client }) => {
    await repeat(users, (i) => client.auth.addUser({ name: `user-${i}`, options: { noPassword: true } }));
    return { args: [], proof: (stdout) => countOf(stdout, "user-") === users };
  }),
  onStore("role get", [100, "permissions"], async (permissions, { client }) => {
    await client.auth.addRole("reader");
    await repeat(permissions, (i) => client.auth.grantPermission({ name: "reader", perm: { key: `key-${i}` } }));
    return { args: ["reader"], proof: (stdout) => countOf(stdout, "key-") === permissions };
  }),
  simple("auth status", [], /Authentication Status: false/),
  simple("member list", [], /started, n1/),
  simple("alarm list", ["-w", "json"], /"header"/),
  simple("lock", ["name", "echo", "locked"], /^locked/),
  onStore("elect", undefined, () => ({
    args: ["name", "me"],
    until: /^me/m,
    exitCodes: INTERRUPTED,
    proof: /^name\//,
  })),
  simple("downgrade validate", ["3.6"], /validate success/),
  simple("check datascale", [], /^PASS/m),
  {
    name: "etcdctl-ts move-leader",
    async prepare(place) {
      const cluster = await launchCluster({ members: 2, out: place.folder });
      place.after(() => cluster.stop());
      const flags = ["--endpoints", cluster.endpoints.join()];
      const status = execFileSync(process.execPath, [ETCDCTL, ...flags, "endpoint", "status"], { encoding: "utf8" });
      const [, follower] = /^[^,]+, (\w+), (?:[^,]*, ){6}false/m.exec(status) ?? assert.fail(status);
      return { args: [...flags, follower], proof: /Leadership transferred/ };
    },
  },
  { name: "etcdctl-ts version", prepare: () => ({ args: [], proof: /API version/ }) },
  { name: "etcdctl-ts help", prepare: () => ({ args: [], proof: /^Commands:/m }) },
  { name: "etcdctl-ts options", prepare: () => ({ args: [], proof: /--endpoints/ }) },
  { name: "etcdctl-ts completion", prepare: () => ({ args: ["bash"], proof: /^complete /m }) },
];
