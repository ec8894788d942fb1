/** Hunts try each lock site once with each fault that stops there, and remember that in their findings. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { SITES_MAX } from "../../../../src/base/control-file.ts";
import { Prng } from "../../../../src/base/prng.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { HuntMemory, readFindings, writeFindings } from "../../../../src/harness/reproduce/hunt/findings.ts";
import { mergeSites, sitesOfRun, sweptFaults } from "../../../../src/harness/reproduce/hunt/site-sweep.ts";
import { temporaryDirectory } from "../../cluster/support.ts";

const SITES = ["a:1", "b:2", "c:3", "d:4", "e:5"];
const PLAN = {
  faults: ["delay-locks", "kill-at-lock", "kill-at-lock", "pause-at-lock"].map((kind, i) => ({
    name: `f${i}`,
    fault: { kind, member: "leader" },
    phase: "steady",
    atMs: 0,
    durationMs: 1,
  })),
};

const acted = (fault: string, sites: readonly string[]) => ({ atNs: 0, kind: "lock-sites", fault, sites }) as const;

test("successive hunts stop once at every site with each kind, and then leave the plans alone", (t) => {
  const file = join(temporaryDirectory(t), "findings.json");
  const stops: string[] = [];
  for (let hunt = 0; hunt < 8; hunt++) {
    const findings = new HuntMemory(BUILT_IN, readFindings(file));
    const faults = sweptFaults(PLAN, findings.lockSites, BUILT_IN.faults, new Prng(hunt));
    assert.equal(faults === null, hunt === 0 || hunt > SITES.length);
    const events = (faults ?? []).flatMap(({ name, fault }) => {
      const [site] = (fault["prefer"] ?? []) as string[];
      if (site === undefined) return [];
      stops.push(`${fault.kind} ${site}`);
      return acted(name, [site]);
    });
    findings.addSites(sitesOfRun(PLAN, [acted("f0", SITES), ...events]));
    writeFindings(file, findings.stored);
  }
  const expected = ["kill-at-lock", "pause-at-lock"].flatMap((kind) => SITES.map((site) => `${kind} ${site}`));
  assert.deepEqual(stops.sort(), expected);
});

test("at the limit, the site that was not seen for longest is forgotten", () => {
  const full = Object.fromEntries(Array.from({ length: SITES_MAX }, (_, i) => [`f:${i}`, ["x"]]));
  const merged = mergeSites(full, { "f:0": ["y"], "new:1": ["y"] });
  assert.deepEqual([merged["f:0"], merged["f:1"], merged["new:1"]], [["x", "y"], undefined, ["y"]]);
});
