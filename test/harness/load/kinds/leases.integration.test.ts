/** Tests the lease workload against fake Lease services. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Prng } from "../../../../src/base/prng.ts";
import { nodeClock } from "../../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../../src/env/node/streams.ts";
import type { ByteStream, StreamAddress, StreamListener } from "../../../../src/env/streams.ts";
import { SILENT } from "../../../../src/env/trace.ts";
import { GrpcServer } from "../../../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../../../src/grpc/status.ts";
import { earlyExpiries } from "../../../../src/harness/checks/lease.ts";
import { Recorder } from "../../../../src/harness/history/recorder.ts";
import { Keys } from "../../../../src/harness/load/keys.ts";
import { LoadError } from "../../../../src/harness/load/kind.ts";
import { type LeasePlan, Leases, type LeasesOptions } from "../../../../src/harness/load/kinds/leases/workload.ts";
import { leaseName } from "../../../../src/harness/load/values.ts";
import type { LeaseRecord } from "../../../../src/harness/model/history.ts";
import {
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
} from "../../../../src/proto/gen/etcdserverpb.ts";
import { KeyValue } from "../../../../src/proto/gen/mvccpb.ts";
import { KV, Lease } from "../../../../src/proto/gen/rpc.ts";
import { eventually } from "../../../support/etcd-server.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

const PLAN: LeasePlan = { count: 6, ttlSeconds: 5, keepAliveEveryMs: 10, via: "any", abandon: false };
/** Close to the largest signed 64-bit id. */
const FIRST_LEASE = 0x7fff_ffff_ffff_fff0n;

/** A fake Lease service on one address. */
class LeaseServer {
  /** Shared by the servers of one cluster. */
  readonly gone: Set<bigint>;
  readonly revoked: bigint[] = [];
  /** While set, keepalives get no response. */
  silent = false;
  /** While set, a stream responds only to the first keepalive of each lease. */
  paces = false;
  unanswered = 0;
  /** Called for each grant and revocation. */
  onWrite = () => {};
  streamsOpened = 0;
  connections = 0;
  #next: bigint;
  readonly #grpc = new GrpcServer({ trace: SILENT, clock: nodeClock });
  readonly #sockets = new Set<ByteStream>();
  #listener: StreamListener | null = null;

  constructor(grants: boolean, first: bigint, gone: Set<bigint>) {
    this.gone = gone;
    this.#next = first;
    if (!grants) return;
    this.#grpc.unary(Lease.LeaseGrant, ({ ttl }) => {
      this.onWrite();
      return LeaseGrantResponse.create({ id: this.#next++, ttl });
    });
    this.#grpc.unary(Lease.LeaseTimeToLive, ({ id }) =>
      LeaseTimeToLiveResponse.create(this.gone.has(id) ? { id, ttl: -1 } : { id, ttl: 4, grantedTtl: 5 }),
    );
    this.#grpc.unary(Lease.LeaseRevoke, ({ id }) => {
      this.onWrite();
      this.revoked.push(id);
      this.gone.add(id);
      return LeaseRevokeResponse.create({});
    });
    this.#grpc.streaming(Lease.LeaseKeepAlive, (stream) => {
      this.streamsOpened++;
      const renewed = new Set<bigint>();
      stream.receive({
        message: ({ id }) => {
          if (this.silent || (this.paces && renewed.has(id))) this.unanswered++;
          else stream.send(LeaseKeepAliveResponse.create({ id, ttl: this.gone.has(id) ? 0 : 5 }));
          renewed.add(id);
        },
        ended: () => stream.end(),
        cancelled: () => {},
      });
    });
  }

  /** Adds puts and gets of `leaseOf`, in which no key is ever deleted. */
  serveKeys(leaseOf: Map<string, bigint>): void {
    const header = ResponseHeader.create({ revision: 2 });
    this.#grpc.unary(KV.Put, ({ key, lease }) => {
      if (this.gone.has(lease)) throw new GrpcError(StatusCode.NOT_FOUND, "etcdserver: requested lease not found");
      leaseOf.set(Buffer.from(key).toString(), lease);
      return PutResponse.create({ header });
    });
    this.#grpc.unary(KV.Range, ({ key }) => {
      const lease = leaseOf.get(Buffer.from(key).toString());
      return RangeResponse.create({ header, kvs: lease === undefined ? [] : [KeyValue.create({ key, lease })] });
    });
  }

  async listen(): Promise<StreamAddress> {
    this.#listener = await nodeStreams.listen({ host: "127.0.0.1", port: 0 }, (stream) => {
      this.#sockets.add(stream);
      this.connections++;
      this.#grpc.accept(stream);
    });
    return this.#listener.address;
  }

  breakConnections(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#sockets.clear();
  }

  async close(): Promise<void> {
    await this.#listener?.close();
    await this.#grpc.close(0);
    this.breakConnections();
  }
}

interface Fixture {
  readonly servers: readonly LeaseServer[];
  readonly leases: Leases;
  readonly recorder: Recorder;
  records(): readonly LeaseRecord[];
  /** Waits until the recorded lease requests satisfy the condition. */
  until(what: (records: readonly LeaseRecord[]) => boolean): Promise<void>;
}

interface Changes {
  readonly plan?: Partial<LeasePlan>;
  readonly leader?: string | null;
  readonly deadlineMs?: number;
  readonly grants?: boolean;
  readonly deviations?: LeasesOptions["deviations"];
  /** Replaces the real clock. It stands still from the moment that the leases are granted. */
  readonly manualClock?: ManualClock;
  /** How far each grant and revocation advances that clock. */
  readonly writeMs?: number;
}

async function withLeases(changes: Changes, use: (scene: Fixture) => Promise<void>): Promise<void> {
  const { plan, leader = "n1", deadlineMs = 60_000, grants = true, manualClock } = changes;
  const clock = manualClock ?? nodeClock;
  const gone = new Set<bigint>();
  const servers = Array.from({ length: 3 }, (_, i) => new LeaseServer(grants, FIRST_LEASE - BigInt(1000 * i), gone));
  const leaseOfKey = new Map<string, bigint>();
  if (plan?.attachKeys) for (const server of servers) server.serveKeys(leaseOfKey);
  const originMs = clock.monotonicMs();
  const { writeMs } = changes;
  if (writeMs !== undefined) for (const server of servers) server.onWrite = () => manualClock.advance(writeMs);
  const recorder = new Recorder({ members: [], clients: [], watchers: [], phases: [], keyText: String });
  const records = (): readonly LeaseRecord[] => recorder.lists().leases;
  try {
    const addresses = await Promise.all(servers.map((server) => server.listen()));
    const options: LeasesOptions = {
      plan: { ...PLAN, ...plan },
      members: addresses.map((address, i) => ({ name: `n${i + 1}`, address })),
      leader,
      deadlineMs,
      deviations: changes.deviations,
      network: nodeStreams,
      clock,
      originMs,
      nowNs: () => Math.round((clock.monotonicMs() - originMs) * 1e6),
      keys: new Keys({ prefix: "run/", count: 10 }),
      kv: { changedUnderPrefix: () => {} },
      prng: new Prng(1),
      recorder,
      signal: new AbortController().signal,
    };
    // The first grants are retried on the clock until their connections are up.
    const ticking = manualClock && setInterval(() => manualClock.advance(10), 10);
    const leases = await Leases.open(options).finally(() => clearInterval(ticking));
    try {
      const until = async (what: (records: readonly LeaseRecord[]) => boolean): Promise<void> => {
        while (!what(records())) await delay(5);
      };
      await use({ servers, leases, recorder, records, until });
    } finally {
      leases.close();
    }
  } finally {
    await Promise.all(servers.map((server) => server.close()));
  }
}

function kept(records: readonly LeaseRecord[]): readonly LeaseRecord[] {
  return records.filter(({ action, outcome }) => action === "keepalive" && outcome.kind === "ok");
}

/** The number of distinct leases that each of these members has renewed. */
function leasesOf(records: readonly LeaseRecord[], ...members: readonly string[]): readonly number[] {
  return members.map(
    (name) => new Set(kept(records).flatMap(({ member, lease }) => (member === name ? [lease] : []))).size,
  );
}

test("leases are granted, kept alive through the members in turn, and queried at the end", async () => {
  await withLeases({}, async ({ leases, records, until }) => {
    await until((all) => leasesOf(all, "n1", "n2", "n3").every((count) => count === 2) && kept(all).length > 12);
    await leases.end();
    const all = records();
    const granted = all.filter(({ action }) => action === "grant");
    assert.equal(granted.length, 6);
    assert.ok(all.every(({ startNs, endNs }) => startNs <= endNs));
    const queried = all.filter(({ action }) => action === "time-to-live");
    assert.deepEqual(queried.map(({ lease }) => lease).sort(), granted.map(({ lease }) => lease).sort());
    for (const { outcome } of queried) assert.deepEqual(outcome, { kind: "ok", ttlSeconds: 4 });
    assert.ok(kept(all).length > 12, "each was kept more than twice");
  });
});

test("through followers, the initial leader gets no requests", async () => {
  await withLeases({ plan: { via: "followers" }, leader: "n2" }, async ({ servers, until }) => {
    await until((all) => leasesOf(all, "n1", "n3").every((count) => count === 3));
    assert.equal(servers[1]?.connections, 0);
  });
});

test("through every member, a lease is kept alive by each", async () => {
  await withLeases({ plan: { via: "every", count: 1 } }, async ({ until }) => {
    await until((all) => leasesOf(all, "n1", "n2", "n3").every((count) => count === 1));
  });
});

test("a lease that the store has lost is recorded once and gets no more keepalives", async () => {
  await withLeases({ plan: { count: 1 } }, async ({ servers, leases, records, until }) => {
    await until((all) => kept(all).length > 0);
    servers[0]?.gone.add(FIRST_LEASE);
    const isGone = ({ outcome }: LeaseRecord): boolean => outcome.kind === "ok" && outcome.ttlSeconds <= 0;
    await until((all) => all.some(isGone));
    await leases.end();
    assert.deepEqual(
      records()
        .filter(isGone)
        .map(({ action, lease, outcome }) => ({ action, lease, outcome })),
      [
        { action: "keepalive", lease: leaseName(FIRST_LEASE), outcome: { kind: "ok", ttlSeconds: 0 } },
        { action: "time-to-live", lease: leaseName(FIRST_LEASE), outcome: { kind: "ok", ttlSeconds: -1 } },
      ],
    );
  });
});

test("replaced leases are revoked oldest first, and then queried to verify that they are gone", async () => {
  await withLeases({ plan: { count: 3, replaceEveryMs: 60 } }, async ({ servers, leases, records, until }) => {
    await until((all) => all.filter(({ action, member }) => action === "grant" && member === "n1").length > 4);
    await leases.end();
    // A lease's age is the order in which the grants returned, which need not be the order of their IDs or members.
    const granted = records().flatMap(({ action, lease }) => (action === "grant" ? [lease] : []));
    const revoked = servers.flatMap((server) => server.revoked.map(leaseName));
    // No lease is left if the load ends while all three are being replaced.
    assert.ok(revoked.length >= 3);
    assert.deepEqual(revoked.toSorted(), granted.slice(0, revoked.length).toSorted());
    assert.deepEqual(earlyExpiries(records()), []);
    for (const lease of revoked) {
      const own = records().filter((record) => record.lease === lease && record.action !== "keepalive");
      assert.deepEqual(
        own.map(({ action, outcome }) => `${action} ${outcome.kind === "ok" && outcome.ttlSeconds}`),
        ["grant 5", "time-to-live 4", "revoke 0", "time-to-live -1"],
      );
    }
  });
});

test("leases are replaced one at a time, evenly spaced, so that the newest are left at the end", async () => {
  const manualClock = new ManualClock();
  // No keepalive falls due, because a replacement would wait for it on the clock.
  const plan = { count: 3, replaceEveryMs: 60, keepAliveEveryMs: 60_000 };
  await withLeases({ plan, manualClock }, async ({ servers, leases, records }) => {
    const granted = (): readonly string[] =>
      records().flatMap(({ action, lease }) => (action === "grant" ? [lease] : []));
    for (let replaced = 1; replaced <= 5; replaced++) {
      manualClock.advance(plan.replaceEveryMs / plan.count);
      await eventually(() => granted().length >= plan.count + replaced, `replacement ${replaced}`);
    }
    await leases.end();
    const revoked = servers.flatMap((server) => server.revoked.map(leaseName));
    assert.equal(granted().length, 8);
    assert.deepEqual(revoked.toSorted(), granted().slice(0, 5).toSorted());
  });
});

test("granting and revoking go on for as long as they make progress", async () => {
  const plan = { count: 600, ttlSeconds: 600, keepAliveEveryMs: 200_000 };
  await withLeases({ plan, manualClock: new ManualClock(), writeMs: 40 }, async ({ leases, records }) => {
    assert.equal(records().filter(({ action }) => action === "grant").length, 600);
    assert.equal(await leases.revoke(), 0);
  });
});

test("an abandoned lease gets no keepalives, and the load ends only once one has expired", async () => {
  await withLeases({ plan: { count: 1, abandon: true } }, async ({ servers, leases, records, until }) => {
    await until((all) => all.some(({ action }) => action === "time-to-live"));
    const lease = records().find(({ action }) => action === "time-to-live")?.lease;
    const ending = leases.end();
    servers[0]?.gone.add(BigInt(`0x${lease}`));
    await ending;
    const own = records().filter((record) => record.lease === lease);
    assert.deepEqual(
      own.filter(({ action }) => action === "keepalive"),
      [],
    );
    assert.deepEqual(own.at(-1)?.outcome, { kind: "ok", ttlSeconds: -1 });
  });
});

test("an abandoned lease with a TTL of the plan's is queried before its end, and the load waits for it", async () => {
  const manualClock = new ManualClock();
  const plan = { count: 1, keepAliveEveryMs: 3_600_000, abandon: true, abandonedTtlSeconds: 60 };
  await withLeases({ plan, manualClock }, async ({ servers, leases, records, until }) => {
    const grants = () => records().filter(({ action }) => action === "grant");
    await until(() => grants().length === 2);
    const { lease, outcome, endNs: grantedNs } = grants()[1] as LeaseRecord;
    assert.deepEqual(outcome, { kind: "ok", ttlSeconds: 60 });
    const queries = () => records().filter((record) => record.lease === lease && record.action === "time-to-live");
    const ending = leases.end();
    manualClock.advance(59_000);
    await until(() => queries().length === 1);
    servers[0]?.gone.add(BigInt(`0x${lease}`));
    manualClock.advance(1000);
    await until(() => queries().length === 2);
    manualClock.advance(50);
    await ending;
    assert.deepEqual(
      queries().map(({ startNs, outcome }) => [(startNs - grantedNs) / 1e9, outcome]),
      [
        [59, { kind: "ok", ttlSeconds: 4 }],
        [60, { kind: "ok", ttlSeconds: -1 }],
      ],
    );
  });
});

test("several leases can be abandoned at a time, and the clean-up revokes them all", async () => {
  await withLeases({ plan: { count: 1, abandon: 4 } }, async ({ servers, leases, until }) => {
    const queried = (all: readonly LeaseRecord[]) => all.filter(({ action }) => action === "time-to-live");
    await until((all) => new Set(queried(all).map(({ lease }) => lease)).size === 4);
    assert.equal(await leases.revoke(), 0);
    assert.equal(servers.flatMap(({ revoked }) => revoked).length, 5);
  });
});

test("with keys, a lease inherits the key of its predecessor, and all are revoked and read at the end", async () => {
  const plan = { count: 2, replaceEveryMs: 40, attachKeys: true } as const;
  await withLeases({ plan }, async ({ leases, recorder, records, until }) => {
    const of = (wanted: string) => records().flatMap(({ action, lease }) => (action === wanted ? lease : []));
    await until(() => of("grant").length >= 6);
    await leases.end();
    const requests = recorder.lists().calls.map(({ request }) => request);
    const puts = requests.filter(({ kind }) => kind === "put");
    assert.deepEqual(puts.map(({ lease }) => lease).sort(), of("grant").sort());
    assert.deepEqual(of("revoke").sort(), of("grant").sort());
    assert.equal(requests.length - puts.length, of("revoke").length);
    assert.deepEqual(new Set(requests.map(({ key }) => key)), new Set(["run/.lease/0", "run/.lease/1"]));
    // Only replacements are timed, and they query a lease twice. One that is under way at the end grants no successor.
    const replaced = of("revoke").filter((lease) => of("time-to-live").filter((one) => one === lease).length === 2);
    assert.equal(recorder.timings.filter(({ subject }) => subject === "revoke").length, replaced.length);
  });
});

test("a key that outlives its lease's expiry is read again, after a put has proven that the lease is gone", async () => {
  await withLeases({ plan: { count: 1, abandon: true, attachKeys: true } }, async ({ servers, recorder, until }) => {
    const calls = () => recorder.lists().calls.filter(({ request }) => request.key === "run/.lease/1");
    await until(() => calls().length === 1);
    servers[0]?.gone.add(BigInt(`0x${calls()[0].request.lease}`));
    await until(() => calls().length >= 4);
    assert.deepEqual(
      calls()
        .slice(0, 4)
        .map(({ request, outcome }) => `${request.kind} ${outcome.kind}`),
      ["put ok", "range ok", "put failed", "range ok"],
    );
  });
});

test("with `paced-keepalives`, no keepalive waits for a store that responds once on each stream", async () => {
  await withLeases({ plan: { count: 1 }, deviations: ["paced-keepalives"] }, async ({ servers, records, until }) => {
    const server = servers[0] as LeaseServer;
    server.paces = true;
    const renewals = () => records().filter(({ action, outcome }) => action === "keepalive" && outcome.kind === "ok");
    await until(() => renewals().length >= 5 || server.unanswered > 0);
    assert.equal(server.unanswered, 0);
  });
});

test("with `paced-keepalives`, a keepalive without a response still times out", async () => {
  await withLeases({ plan: { count: 1 }, deadlineMs: 30, deviations: ["paced-keepalives"] }, async (scene) => {
    const server = scene.servers[0] as LeaseServer;
    server.silent = true;
    await scene.until(() => server.unanswered >= 2);
    assert.ok(scene.records().some(({ action, outcome }) => action === "keepalive" && outcome.kind === "unknown"));
  });
});

test("a keepalive that times out has an unknown outcome, and a new stream takes over", async () => {
  await withLeases({ plan: { count: 1 }, deadlineMs: 30 }, async ({ servers, until }) => {
    const server = servers[0] as LeaseServer;
    await until((all) => kept(all).length > 0);
    const before = server.streamsOpened;
    server.silent = true;
    const late = ({ outcome }: LeaseRecord): boolean =>
      outcome.kind === "unknown" && outcome.reason === "no answer by the deadline";
    await until((all) => all.some(late));
    server.silent = false;
    await until((all) => {
      const last = all.findLast(late);
      return last !== undefined && kept(all).some(({ startNs }) => startNs >= last.endNs);
    });
    assert.ok(server.streamsOpened > before);
  });
});

test("after a disconnect a client reconnects to its member and resumes its keepalives", async () => {
  await withLeases({ plan: { count: 2 } }, async ({ servers, until, records }) => {
    await until((all) => leasesOf(all, "n1", "n2").every((count) => count === 1));
    const brokenNs = Math.max(...records().map(({ endNs }) => endNs));
    for (const server of servers) server.breakConnections();
    for (const member of ["n1", "n2"])
      await until((all) => kept(all).some((each) => each.member === member && each.startNs > brokenNs));
  });
});

test("a keepalive in flight at close has an unknown outcome, and close is idempotent", async () => {
  await withLeases({ plan: { count: 1 } }, async ({ servers, leases, records }) => {
    const server = servers[0] as LeaseServer;
    server.silent = true;
    while (server.unanswered === 0) await delay(5);
    leases.close();
    leases.close();
    assert.deepEqual(records().at(-1)?.outcome, { kind: "unknown", reason: "the load ended" });
  });
});

test("opening fails at once if the store does not implement LeaseGrant", async () => {
  await assert.rejects(
    withLeases({ grants: false }, () => Promise.resolve()),
    (error) => error instanceof LoadError && /the target does not grant leases \(unimplemented: /.test(error.message),
  );
});

test("through followers, opening fails if there is no leader", async () => {
  await assert.rejects(
    withLeases({ plan: { via: "followers" }, leader: null }, () => Promise.resolve()),
    /through followers: there is no leader/,
  );
});

test("a lease's name is what etcdctl prints: sixteen digits, without a sign", () => {
  assert.equal(leaseName(FIRST_LEASE), "7ffffffffffffff0");
  assert.equal(leaseName(-1n), "ffffffffffffffff");
  assert.equal(leaseName(10n), "000000000000000a");
});
