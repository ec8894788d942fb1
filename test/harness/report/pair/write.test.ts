/** The pair report, on the shipped example run and on copies that differ in one respect. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { withPath } from "../../../../src/harness/stored/upgrade/facts.ts";
import { beside, example } from "./pairs.ts";

test("a metric appears in the row of its interval and request type, with both values and the change", () => {
  const slower = example.samples.stretches?.map((interval) => ({
    ...interval,
    classes: interval.classes.map((one) => {
      const p50 = (one.latency.p50Ns ?? 0) * 1.5;
      const latency = { ...one.latency, p50Ns: p50, percentilesNs: { ...one.latency.percentilesNs, p50 } };
      const withTimeoutsNs = one.withTimeoutsNs && { ...one.withTimeoutsNs, p50: one.withTimeoutsNs["p50"] * 1.5 };
      return one.class === "put" ? { ...one, latency, withTimeoutsNs } : one;
    }),
  }));
  assert.ok(slower !== undefined);
  const page = readFileSync(
    beside(example, { ...example, samples: { ...example.samples, stretches: slower } }),
    "utf8",
  );
  const table = page.slice(page.indexOf('id="metrics"'), page.indexOf('id="distribution"'));
  const changes = [
    ...table.matchAll(
      /<td class="name">([^<]*)<\/td>(?:(?!<\/tr>).)*<small>([^<]*)<\/small><div [^>]*><b class="worse">([^<]*)<\/b> <small class="worse">worse</g,
    ),
  ];
  const puts = slower.filter(({ classes }) => classes.some((one) => one.class === "put"));
  assert.equal(changes.length, puts.length);
  assert.match(
    page,
    /<\/h1>\n<p>Worse in B: the median put latency in \S+ rose from .+ to .+ \(\+50 %\)\.<\/p>.*id="lead-latency-put".*Next:.*<\/header>/s,
  );
  assert.ok(puts.length > 0);
  for (const [, request, values, change] of changes) {
    assert.deepEqual([request, change], ["put", "+50 %"]);
    assert.match(values as string, /^[\d.]+( µs| ms| s)? → [\d.]+ (µs|ms|s)$/);
  }
  assert.match(page, new RegExp(`B is worse in ${puts.length} and better in 0 of \\d+ metrics`));
  assert.match(page, /<h1>etcd-ts[^<]* \(B\) is worse than etcd-ts/);
  assert.equal(/class="warning"/.test(page), false, "the same plan on the same machine");
});

test("the heading names both builds, and puts a difference in the outcome before the metrics", () => {
  const built = (buildName: string, commit: string | null, label: string): typeof example => {
    const environment = {
      ...example.samples.environment,
      buildName,
      label,
      build: { version: "1", commit, dirty: false },
    };
    return { ...example, samples: { ...example.samples, environment } };
  };
  const heading = (...runs: Parameters<typeof beside>): string | undefined =>
    /<h1>(.*)<\/h1>/.exec(readFileSync(beside(...runs), "utf8"))?.[1];
  const [a, b] = [built("etcd 3.6.5 (go1.24)", null, "old"), built("etcd-ts 3.7.1 (node v20)", "f09421d00", "rc1")];
  assert.equal(heading(a, b), "etcd-ts 3.7.1 f09421d rc1 (B) is within the noise of etcd 3.6.5 old (A)");
  const verdict = { ...b.verdict, outcome: { ...b.verdict.outcome, status: "FAIL" as const } };
  assert.match(heading(a, { ...b, verdict }) ?? "", /^FAIL for .* \(B\), PASS for .* \(A\)/);
});

test("the report warns if the hosts or the plans differ", () => {
  const environment = { ...example.samples.environment, cores: 64 };
  const other = { ...example, plan: { ...example.plan, members: 5 }, samples: { ...example.samples, environment } };
  const page = readFileSync(beside(example, other), "utf8");
  assert.match(page, /The runs were made on different hosts/);
  assert.match(page, /The plans differ in: members\./);
});

test("runs on different paths, or with different definitions of latency, cannot be compared", () => {
  const runWith = (proxy: string, latencyRevision?: number): typeof example => ({
    ...example,
    samples: {
      ...example.samples,
      environment: withPath({ ...example.samples.environment, path: undefined, proxy, latencyRevision }),
    },
  });
  const pageWith = (b: typeof example): string => readFileSync(beside(runWith("embedded toxiproxy 2"), b), "utf8");
  assert.match(
    pageWith(runWith("none (direct connections)")),
    /cannot be compared with.*A ran through the embedded proxy and B without proxies/s,
  );
  assert.match(
    pageWith(runWith("embedded toxiproxy 2", 2)),
    /cannot be compared with.*A is from an earlier faultline/s,
  );
  assert.match(pageWith(runWith("embedded toxiproxy 3, peers dialled through SOCKS5")), /is within the noise of/);
});

test("a run from before the precise timers cannot be compared with a later one", () => {
  const runWith = (delayRevision?: number): typeof example => ({
    ...example,
    plan: { ...example.plan, topology: { sites: ["east", "west"], rttMs: 40 } },
    samples: { ...example.samples, environment: { ...example.samples.environment, delayRevision } },
  });
  assert.match(
    readFileSync(beside(runWith(2), runWith()), "utf8"),
    /cannot be compared with.*B is from an earlier faultline, whose proxy added about 1 ms/s,
  );
});

test("the metrics of an interval in which different sites led are marked as unlike work", () => {
  const ledBy = (member: string): typeof example => ({
    ...example,
    plan: { ...example.plan, topology: { sites: ["east", "west"], rttMs: 40 } },
    events: example.events.map((event) => (event.kind === "leader" ? { ...event, member } : event)),
  });
  const pageWith = (member: string): string => readFileSync(beside(ledBy("n1"), ledBy(member)), "utf8");
  assert.match(pageWith("n2"), /Unlike work: the leader was in east for A and in west for B/);
  assert.doesNotMatch(pageWith("n3"), /Unlike work/);
});
