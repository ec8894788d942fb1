/** Generates the in-memory recording of a long run against a correct store, for `bench:checks`. */
import type { Prng } from "../../src/base/prng.ts";
import { Recorder } from "../../src/harness/history/recorder.ts";
import { inspectMachine, storageEnvironment } from "../../src/harness/host/environment.ts";
import { keyPicker } from "../../src/harness/load/keys.ts";
import { samplesOf } from "../../src/harness/metrics/samples.ts";
import { OPERATION_CLASSES, type OperationClass } from "../../src/harness/model/operations.ts";
import type { Phase } from "../../src/harness/model/plan.ts";
import type { Samples } from "../../src/harness/model/samples.ts";

const MEMBERS = ["n1", "n2", "n3"] as const;
const CLIENTS = 24;
const KEYS = 512;
const SPACING_NS = 1e9 / 2400;
/**
 * A 3-second fault occurs every ten minutes. During it a fifth of the writes time out, and half of those take effect.
 */
const FAULT_EVERY_NS = 600e9;
const FAULT_NS = 3e9;
const CLASS_OF: Readonly<Record<OperationClass, number>> = Object.fromEntries(
  OPERATION_CLASSES.map((name, i) => [name, i]),
) as Record<OperationClass, number>;

interface StoredValue {
  readonly value: number;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
}

/** Computes the recording's metrics, as a run does when it ends. */
export function computeSamples({ operations, watchEvents }: Recorder): Samples {
  const endNs = operations.length * SPACING_NS;
  const steady: Phase = {
    name: "steady",
    loop: { kind: "open", ratePerSecond: 2400, arrivals: "even" },
    durationMs: endNs / 1e6,
    mix: { "get-linearizable": 42, "get-serializable": 42, put: 15, delete: 1 },
    measured: true,
  };
  const run = { run: "long", command: "", startedAt: "", durationNs: endNs, unsent: 0, cpu: [] };
  const environment = {
    faultlineVersion: "",
    target: "",
    proxy: "",
    ...inspectMachine(),
    ...storageEnvironment("", null),
  };
  const events = [
    { atNs: 0, kind: "phase-started", phase: steady.name },
    { atNs: endNs, kind: "phase-ended", phase: steady.name },
  ] as const;
  return samplesOf({ ...run, environment, phases: [steady], events }, operations, watchEvents);
}

/** Records a run at 2,400 requests per second: 42 % reads in each mode, 16 % writes, and one watcher per member. */
export function recordLongRun(prng: Prng, operations: number): Recorder {
  const recorder = new Recorder({
    members: MEMBERS,
    clients: Array.from({ length: CLIENTS }, (_, client) => client % MEMBERS.length),
    watchers: MEMBERS.map((_, member) => member),
    phases: ["steady"],
    keyText: (key) => `load/${key}`,
  });
  const pick = keyPicker(KEYS, "zipfian");
  const stored = new Array<StoredValue | null>(KEYS).fill(null);
  let revision = 1;
  for (const watcher of MEMBERS.keys()) recorder.watcher(watcher, 0, "opened", 2, "");
  for (let i = 0; i < operations; i++) {
    const startNs = Math.round(i * SPACING_NS);
    const [appliedNs, responseNs] = [startNs + 400_000, startNs + 400_000 + prng.below(900_000)];
    const [key, client, roll] = [pick(prng, i), prng.below(CLIENTS), prng.below(100)];
    const name = roll < 42 ? "get-linearizable" : roll < 84 ? "get-serializable" : roll < 99 ? "put" : "delete";
    const id = recorder.begin(0, client, CLASS_OF[name], key, startNs, startNs);
    const before = stored[key] ?? null;
    if (name !== "put" && name !== "delete") {
      const { value, createRevision, modRevision, version } = before ?? {
        value: 0,
        createRevision: 0,
        modRevision: 0,
        version: 0,
      };
      recorder.completeGet(id, responseNs, revision, value, createRevision, modRevision, version, before !== null);
      continue;
    }
    const isLost = startNs % FAULT_EVERY_NS < FAULT_NS && prng.below(5) === 0;
    const changes = (name === "put" || before !== null) && !(isLost && prng.below(2) === 0);
    if (isLost) recorder.fail(id, startNs + 2e9, "unknown", "deadline exceeded");
    if (changes) {
      revision++;
      const createRevision = before?.createRevision ?? revision;
      const version = name === "put" ? (before?.version ?? 0) + 1 : 0;
      stored[key] = name === "put" ? { value: id, createRevision, modRevision: revision, version } : null;
      const kind = name === "put" ? "put" : "delete";
      const event = {
        kind,
        key,
        value: id,
        revision,
        version,
        createRevision: version === 0 ? 0 : createRevision,
      } as const;
      for (const watcher of MEMBERS.keys()) recorder.event(watcher, appliedNs, { ...event, response: revision });
    }
    if (isLost) continue;
    if (name === "put") recorder.completePut(id, responseNs, revision);
    else recorder.completeDelete(id, responseNs, revision, changes ? 1 : 0);
  }
  return recorder;
}
