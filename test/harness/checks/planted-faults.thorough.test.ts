/** No false negatives: one anomaly planted in a correct store's history is found by the responsible check. */

import { equal } from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { runChecks } from "../../../src/harness/checks/run-checks.ts";
import {
  FINAL_PHASE,
  type ListRecord,
  type ObservedKeyValue,
  type OperationRecord,
  type OperationResponse,
} from "../../../src/harness/model/history.ts";
import type { CheckName } from "../../../src/harness/model/plan.ts";
import { runs } from "../../support/effort.ts";
import fc from "../../support/fast-check.ts";
import { type Simulated, simulate } from "./simulated.ts";

const SHAPE = {
  operations: 400,
  keys: 8,
  clients: 8,
  members: 3,
  watchers: 3,
  unknown: 4,
  serializable: 50,
  writes: 50,
  conditional: 30,
  lists: 20,
};

/** Returns one function for each place where the anomaly fits, which builds the history with the anomaly there. */
type Planting = (right: Simulated) => readonly (() => Simulated)[];

/** A successful operation on a key without writes of unknown outcome, so that the key's state is certain. */
interface Certain {
  readonly operation: OperationRecord;
  readonly response: OperationResponse;
}

function certainIn({ operations }: Simulated): Certain[] {
  const doubtful = new Set(
    operations.flatMap(({ request, outcome }) =>
      request.kind !== "get" && outcome.kind === "unknown" ? [request.key] : [],
    ),
  );
  return operations.flatMap((operation) => {
    const { outcome, request } = operation;
    return outcome.kind === "ok" && !doubtful.has(request.key) ? [{ operation, response: outcome.response }] : [];
  });
}

/** Builds one faulty history for each operation for which `change` returns replacement fields. */
function altering(change: (certain: Certain, all: readonly Certain[]) => Partial<OperationRecord> | null): Planting {
  return (right) => {
    const all = certainIn(right);
    return all.flatMap((certain) => {
      const by = change(certain, all);
      if (by === null) return [];
      const planted = (each: OperationRecord): OperationRecord =>
        each === certain.operation ? { ...each, ...by } : each;
      return [() => ({ ...right, operations: right.operations.map(planted) })];
    });
  };
}

function answer(response: OperationResponse): Partial<OperationRecord> {
  return { outcome: { kind: "ok", response } };
}

interface ObservedWrite {
  readonly read: OperationRecord;
  readonly revision: number;
  readonly kv: ObservedKeyValue;
  /** The write that the read returned, acknowledged before the read started. */
  readonly write: OperationRecord;
}

/** Alters the response to a read of this mode, or to a final read. */
function misread(
  mode: "linearizable" | "serializable" | "final",
  alter: (observed: ObservedWrite) => { readonly revision?: number; readonly kv?: ObservedKeyValue | null },
): Planting {
  return altering(({ operation: read, response }, all) => {
    const { request, phase } = read;
    if (request.kind !== "get" || response.kind !== "get" || response.kv === null) return null;
    if (mode === "final" ? phase !== FINAL_PHASE : request.serializable !== (mode === "serializable")) return null;
    const { revision, kv } = response;
    const write = all.find((other) => other.response.kind === "put" && other.response.revision === kv.modRevision);
    if (write === undefined || write.operation.endNs >= read.startNs) return null;
    return answer({ ...response, ...alter({ read, revision, kv, write: write.operation }) });
  });
}

/** Alters the response to a list that returned at least one key. */
function mislist(alter: (right: Extract<ListRecord["outcome"], { kind: "ok" }>) => object): Planting {
  return (right) =>
    right.lists.flatMap((list) => {
      const { outcome, request } = list;
      if (outcome.kind !== "ok" || outcome.kvs.length === 0 || request.stream) return [];
      const wrong: ListRecord = { ...list, outcome: { ...outcome, ...alter(outcome) } };
      return [() => ({ ...right, lists: right.lists.map((each) => (each === list ? wrong : each)) })];
    });
}

const PLANTED: Readonly<Partial<Record<CheckName, Readonly<Record<string, Planting>>>>> = {
  linearizable: {
    "a stale read": misread("linearizable", ({ kv }) => ({ revision: kv.modRevision - 1, kv: null })),
    "a lost write": misread("linearizable", () => ({ kv: null })),
    "a value that was never written": misread("linearizable", ({ kv }) => ({ kv: { ...kv, value: "phantom" } })),
    "a wrong version": misread("linearizable", ({ kv }) => ({ kv: { ...kv, version: kv.version + 1 } })),
    "a wrong mod revision": misread("linearizable", ({ kv }) => ({ kv: { ...kv, modRevision: kv.modRevision - 1 } })),
    "a revision from the future": misread("linearizable", ({ revision }) => ({ revision: revision + 1000 })),
    "a read of what was not yet written": altering(({ operation, response }, all) => {
      if (operation.request.kind !== "get" || operation.request.serializable || response.kind !== "get") return null;
      const write = all.find(
        (other) => other.response.kind === "put" && other.response.revision === response.kv?.modRevision,
      );
      return write === undefined ? null : { startNs: write.operation.startNs - 2, endNs: write.operation.startNs - 1 };
    }),
    "two writes of one revision": altering(({ response }, all) => {
      const other = all.find((each) => each.response.kind === "put" && each.response.revision > response.revision);
      return response.kind !== "put" || other === undefined
        ? null
        : answer({ ...response, revision: other.response.revision });
    }),
    "a write although its comparison was false": altering(({ operation: { request }, response }) => {
      if (request.kind !== "put" || request.condition === undefined || response.kind !== "put") return null;
      return { request: { ...request, condition: { ...request.condition, equals: request.condition.equals + 1 } } };
    }),
    "a failed comparison that was true": altering(({ operation: { request }, response }) => {
      if (request.kind !== "get" || request.condition === undefined || response.kind !== "get") return null;
      const held = request.condition.target === "version" ? response.kv?.version : response.kv?.modRevision;
      return { request: { ...request, condition: { ...request.condition, equals: held ?? 0 } } };
    }),
  },
  serializable: {
    "a value that was never written": misread("serializable", ({ kv }) => ({ kv: { ...kv, value: "phantom" } })),
    "a revision whose write had not started": misread("serializable", ({ revision }) => ({
      revision: revision + 1000,
    })),
    "a non-monotonic read": altering(({ operation, response }, all) => {
      const { request, client, member, startNs } = operation;
      if (request.kind !== "get" || !request.serializable || response.kind !== "get") return null;
      const knew = all.some(
        (other) =>
          other.operation.client === client &&
          other.operation.member === member &&
          other.operation.endNs < startNs &&
          other.response.revision > 1,
      );
      return knew ? answer({ kind: "get", revision: 1, kv: null }) : null;
    }),
  },
  watch: {
    "a dropped event": ({ watchEvents, ...right }) => {
      const own = watchEvents.filter(({ watcher }) => watcher === 0);
      // The run waits only for acknowledged writes, so a watch may end before the event of any other.
      const isAwaited = (revision: number): boolean =>
        right.operations.some(
          ({ request, outcome }) =>
            request.kind !== "get" &&
            outcome.kind === "ok" &&
            outcome.response.revision === revision &&
            (outcome.response.kind !== "delete" || outcome.response.deleted > 0),
        );
      return own
        .filter((event) => event !== own.at(-1) || isAwaited(event.revision))
        .map((event) => () => ({ ...right, watchEvents: watchEvents.filter((each) => each !== event) }));
    },
    "a watch that delivers nothing": (right) => [() => ({ ...right, watchEvents: [] })],
  },
  converged: {
    "a write that is lost at the end": misread("final", () => ({ kv: null })),
    "members that do not converge": (right) => [
      () => ({
        ...right,
        events: right.events.map((event) =>
          event.kind === "converged" ? { ...event, converged: false, revisions: { n1: 9, n2: 8, n3: 9 } } : event,
        ),
      }),
    ],
  },
  lists: {
    "a value that was never written": mislist(({ kvs: [first, ...rest] }) => ({
      kvs: [{ ...first, value: "phantom" }, ...rest],
    })),
    "a wrong count": mislist(({ count }) => ({ count: count + 10 })),
    "a revision from before the run": mislist(() => ({ revision: 0 })),
  },
};

for (const [check, faults] of Object.entries(PLANTED) as [CheckName, Readonly<Record<string, Planting>>][]) {
  for (const [name, planting] of Object.entries(faults)) {
    test(`${check} finds ${name}`, async () => {
      let planted = 0;
      const property = fc.property(fc.nat(), (seed) => {
        const prng = new Prng(seed);
        const places = planting(simulate(prng, SHAPE));
        if (places.length === 0) return;
        planted++;
        const wrong = { ...prng.pick(places)(), leases: [] };
        const options = { checks: [check], windows: [], interruptedBy: null, nowMs: () => 0 };
        equal(runChecks(wrong, options).verdict, "invalid");
      });
      await fc.assert(property, { numRuns: 30 });
      equal(planted > runs(30) / 2, true, `planted in ${planted} of ${runs(30)} histories`);
    });
  }
}
