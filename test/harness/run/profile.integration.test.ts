/** The profile `kubernetes` on the wire, against a store that rejects everything outside it. */

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { MemberProbe } from "../../../src/harness/cluster/probe.ts";
import { measureRoundTrips } from "../../../src/harness/faults/network/round-trips.ts";
import { WORKLOAD_KINDS } from "../../../src/harness/load/catalogue.ts";
import { LoadDriver } from "../../../src/harness/load/driver.ts";
import type { Phase } from "../../../src/harness/model/plan.ts";
import type { Profile } from "../../../src/harness/model/store-traits.ts";
import { check, loadPlan, run } from "../../../src/library/run.ts";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { checkSome } from "../checks/check-one.ts";
import { kubernetesStore } from "./kubernetes-store.ts";

const mix = { "get-linearizable": 1, range: 1, update: 6, remove: 2 };
const PLAN = {
  name: "p",
  seed: 1,
  keys: { count: 150, perRange: 8 },
  clients: { deadline: "60s", watchersPerMember: 2 },
  phases: [{ name: "load", closed: { concurrency: 4 }, duration: "500ms", mix }],
};

test("the profile kubernetes", async (t) => {
  const [clientPort, peerPort] = (await freePorts(t, 2)) as [number, number];
  const cluster = `a=http://127.0.0.1:${peerPort}`;
  const server = new ServerProcess(t, { kind: "etcd-ts", name: "a", cluster, clientPort, peerPort });
  server.start();
  await server.ready();
  const { address, rejected } = await kubernetesStore(t, { host: "127.0.0.1", port: clientPort });
  const endpoint = `127.0.0.1:${address.port}`;
  const out = temporaryFolder(t);

  await t.test("an external store passes with its deviation, also when checked again, and is left empty", async () => {
    const lines: string[] = [];
    const target = `endpoints=${endpoint}+kubernetes+no-key-version`;
    const { verdict, folder } = await run(PLAN, { target, out, log: (line) => lines.push(line) });
    equal(verdict.outcome.status, "PASS", verdict.headline);
    const again = await check(folder);
    deepEqual(
      [again.outcome, again.traits],
      [verdict.outcome, { profile: "kubernetes", deviations: ["no-key-version"] }],
    );
    match(lines.join("\n"), /removed [1-9]\d* keys with the prefix/);
    deepEqual(rejected, []);
  });

  await t.test(
    "probes learn the revision, prove a write and measure round trips without changing the store",
    async () => {
      const probe = new MemberProbe(`http://${endpoint}`, new Prng(1), {});
      t.after(() => probe.close());
      const revision = async (): Promise<number> => {
        let seen = 0;
        await eventually(async () => {
          seen = (await probe.status())?.revision ?? 0;
          return seen > 0;
        }, "the probe has a revision");
        return seen;
      };
      const before = await revision();
      ok(await probe.servesWrites(60_000, "kubernetes"));
      for (const confirmedBy of ["member", "quorum"] as const) {
        const sent = { confirmedBy, bytes: 100, timeoutMs: 60_000, profile: "kubernetes" } as const;
        const trips = await measureRoundTrips(new Map([["n1", `http://${endpoint}`]]), sent, new Prng(1), t.signal);
        ok(trips["n1"] !== null, confirmedBy);
      }
      equal(await revision(), before);
      deepEqual(rejected, []);
    },
  );

  await t.test("API servers compact through compact_rev_key, and the history has those revisions", async () => {
    const kubernetes = { apiServers: 2, pageKeys: 50, listEvery: "50ms", compactEvery: "50ms", keysPerLease: 50 };
    const { plan } = await loadPlan({ ...PLAN, kubernetes });
    const driver = await LoadDriver.open({
      members: [{ name: "n1", address }],
      plan,
      profile: "kubernetes",
      workloads: WORKLOAD_KINDS,
      network: nodeStreams,
      clock: nodeClock,
      originMs: nodeClock.monotonicMs(),
      prng: new Prng(1),
      signal: new AbortController().signal,
      onEvent: () => {},
    });
    t.after(() => driver.close());
    const { recorder, initialRevision } = driver;
    await eventually(async () => {
      await driver.runPhase(plan.phases[0] as Phase);
      return recorder.lists().compactions.some(({ outcome }) => outcome.kind === "ok");
    }, "an API server has compacted");
    const { operations, watchEvents } = recorder;
    const verdictUnder = (profile: Profile) => {
      const header = { initialRevision, traits: { profile, deviations: [] } };
      const history = { header, operations, watchEvents, ...recorder.lists() };
      return checkSome(["linearizable", "lists", "watch"], history as never).verdict;
    };
    deepEqual([verdictUnder("kubernetes"), verdictUnder("etcd")], ["valid", "invalid"]);
    deepEqual(rejected, []);
  });
});
