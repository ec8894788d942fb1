/** Runs a real member with `profile`, and reads its samples and CPU profile back from the run folder. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { readProfiles } from "../../../src/harness/history/profiles/files.ts";
import { readServer } from "../../../src/harness/history/run-files.ts";
import { serverUsageIn } from "../../../src/harness/metrics/server.ts";
import { run } from "../../../src/index.ts";
import { whyUnavailable } from "../../support/etcd-server.ts";
import { temporaryDirectory } from "../cluster/support.ts";

const PHASE = { name: "busy", closed: { concurrency: 8 }, duration: "1s", mix: { put: 1, "get-serializable": 3 } };

for (const [kind, target, extension, source] of [
  ["etcd-ts", "ts", ".cpuprofile", /\/etcd\/.*\.js$/],
  ["etcd", "etcd", ".pprof", /\/etcdserver\/.*\.go$/],
] as const)
  test(`${kind}: a run stores the member's samples and its CPU profile`, async (t) => {
    const unavailable = whyUnavailable(kind);
    if (unavailable !== null) return t.skip(unavailable);
    const plan = { name: "profiled", target, members: 1, seed: 1, phases: [PHASE], checks: ["converged"] };
    const { folder, samples, report } = await run(plan, { out: temporaryDirectory(t), profile: true });
    assert.match(samples.environment.warnings.join(), /ran under a CPU profiler/);
    const [usage] = serverUsageIn(readServer(folder) ?? { members: [] }, [{ startNs: 0, endNs: samples.durationNs }]);
    assert.ok(usage !== undefined);
    for (const [field, value] of Object.entries(usage)) assert.notEqual(value, null, field);
    assert.equal(usage.role, "leader");
    const [one] = readProfiles(folder, "1-busy", ["n1"]);
    assert.ok(one !== undefined && "profile" in one, JSON.stringify(one));
    assert.equal(one.format.extension, extension);
    assert.ok(one.profile.stacks().some(({ frames }) => frames.some(({ file }) => source.test(file))));
    assert.match(readFileSync(report, "utf8"), /id="server-fsync"[\s\S]*id="profiles"[\s\S]*<th>self<\/th>/);
  });
