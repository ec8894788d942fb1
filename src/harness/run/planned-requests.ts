/** The largest requests that each part of a plan's load sends, for comparing them with the members' limits. */
import { Prng } from "../../base/prng.ts";
import { implementationOf } from "../cluster/implementation.ts";
import { Keys } from "../load/keys.ts";
import { Generator } from "../load/kinds/api/generator.ts";
import { API } from "../load/kinds/api/kind.ts";
import { GuardedGenerator } from "../load/kinds/api/permissions/generator.ts";
import { GuardedKeys } from "../load/kinds/api/permissions/keys.ts";
import { type ApiPlan, hasStep } from "../load/kinds/api/plan.ts";
import { LIST_MAX, OPENING_BALANCE } from "../load/kinds/api/programs.ts";
import { ApiSpace, spanOf } from "../load/kinds/api/space.ts";
import { KUBERNETES } from "../load/kinds/kubernetes/kind.ts";
import { lockName } from "../load/kinds/locks/contenders.ts";
import { CAMPAIGNS, LOCKS } from "../load/kinds/locks/kind.ts";
import { HELD } from "../load/kinds/recipes/client.ts";
import { RECIPES } from "../load/kinds/recipes/kind.ts";
import { workloadPrefix } from "../load/workloads.ts";
import type { Call, PutCall, RangeCall, TxnCall } from "../model/calls.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../model/operations.ts";
import type { KeySpace, Plan } from "../model/plan.ts";
import { traitsOf } from "../model/store-traits.ts";
import { hasOperation } from "../plan/checks.ts";
import { settingsOf, type WorkloadSpec } from "../plan/workloads.ts";
import type { Registry } from "../registry.ts";

export interface PlannedRequests {
  /** The key of the plan that causes them: a class of the mix, a workload, or `keys.preload`. */
  readonly source: string;
  readonly calls: readonly Call[];
  /** Set if their values have the sizes of `keys.valueBytes`. */
  readonly hasPlanValues?: true;
}

/** Stand-ins that take as many bytes as the revisions and lease ids of a long run. */
const REVISION = 2 ** 27;
const LEASE = "7fffffffffffffff";
/** About as many random requests of each kind as `api` sends in a minute. */
const DRAWS = 1000;

/** Leaves out plugins, whose requests are unknown, and the workloads that send only single requests of a few bytes. */
export function plannedRequests(plan: Plan, registry: Registry): readonly PlannedRequests[] {
  const { keys, target } = plan;
  const key = new Keys(keys).text(keys.count - 1);
  const value = ".".repeat(largestValueBytes(keys));
  const ofMix = (source: string, name: OperationClass): PlannedRequests => ({
    source,
    calls: mixCalls(name, { kind: "put", key, value, ...(name === "update" && hasLeases && { lease: LEASE }) }),
    hasPlanValues: true,
  });
  const hasLeases = settingsOf(plan, KUBERNETES) !== null;
  const api = settingsOf(plan, API);
  const isGoEtcd = implementationOf(target, registry.targets) === "go-etcd";
  const lock = queueCall(`${lockName(keys.prefix, 0)}/`, "");
  const candidate = queueCall(`${lockName(keys.prefix, "election-0")}/`, `${LEASE}/0`);
  const session = queueCall(`${workloadPrefix(RECIPES.name, keys.prefix)}${HELD}elections/0/`, "client 0");
  const workloads: readonly (readonly [WorkloadSpec, Call])[] = [
    // The member sends these on its client's behalf, within the same limits. Go etcd's lock also reads the holder.
    [LOCKS, lock({ readsOwn: false, readsHolder: isGoEtcd })],
    [CAMPAIGNS, candidate({ readsOwn: false, readsHolder: false })],
    [RECIPES, session({ readsOwn: true, readsHolder: true })],
  ];
  return [
    ...OPERATION_CLASSES.filter((name) => hasOperation(plan, name)).map((name) => ofMix(name, name)),
    // A preload halves its batches until they fit, and then creates single keys.
    ...(keys.preload === true ? [ofMix("keys.preload", "update")] : []),
    // With the full API, the API servers claim each compaction by updating the last key.
    ...(hasLeases && traitsOf(target).profile !== "kubernetes" ? [ofMix(KUBERNETES.name, "update")] : []),
    ...(api === null ? [] : [{ source: API.name, calls: apiCalls(api, keys.prefix) }]),
    ...workloads.flatMap(([kind, call]) =>
      settingsOf(plan, kind) === null ? [] : { source: kind.name, calls: [call] },
    ),
  ];
}

/** A size with the weight 0 is never written. */
export function largestValueBytes({ valueBytes }: KeySpace): number {
  if (typeof valueBytes === "number") return valueBytes;
  return Math.max(...Object.entries(valueBytes).map(([size, weight]) => (weight > 0 ? Number(size) : 0)));
}

/** The request of a class of the mix, given the put of its key. A read is within every limit. */
function mixCalls(name: OperationClass, put: PutCall): readonly Call[] {
  const { request, conditional, form } = OPERATIONS[name];
  const { key } = put;
  if (request === "get") return [];
  const write: Call = request === "put" ? put : { kind: "delete", key };
  if (conditional) return [ifUnchanged([key], [write], [{ kind: "range", key }])];
  if (form === "look-back") return [ifUnchanged([], [put, { kind: "range", key, revision: REVISION }], [])];
  return form === "rewrite" ? [ifUnchanged([], [{ kind: "delete", key, rangeEnd: "\0" }, put], [])] : [write];
}

/** The transaction that joins the wait queue under `prefix`, given what it reads after its put. */
function queueCall(prefix: string, value: string): (reads: { readsOwn: boolean; readsHolder: boolean }) => Call {
  const key = prefix + LEASE;
  const own: RangeCall = { kind: "range", key };
  const first: RangeCall = { kind: "range", ...spanOf(prefix), limit: 1, sortOrder: "ascend", sortTarget: "create" };
  return ({ readsOwn, readsHolder }) => {
    const holder = readsHolder ? [first] : [];
    const put: PutCall = { kind: "put", key, value, lease: LEASE };
    return ifUnchanged([key], [put, ...(readsOwn ? [own] : []), ...holder], [own, ...holder]);
  };
}

/** The random requests come from the workload's own generators, so they follow its mix. */
function apiCalls({ mix, keys, permissions, edgeValues }: ApiPlan, runPrefix: string): readonly Call[] {
  const space = new ApiSpace(workloadPrefix(API.name, runPrefix), keys, () => {});
  const prng = new Prng(0);
  const generator = new Generator(mix, space, prng, edgeValues);
  const guarded = new GuardedGenerator(new GuardedKeys(space.whole.key), space, prng);
  const draws = <Drawn>(draw: () => Drawn): readonly Drawn[] => Array.from({ length: DRAWS }, draw);
  const random = (["put", "delete-range", "txn", "nested-txn"] as const).filter((kind) => hasStep(mix, kind));
  const putOf = (key: string, value: string): Call => ({ kind: "put", key, value });
  const list = space.lists[0] as string;
  const appended = putOf(list, `${space.newValue()} `.repeat(LIST_MAX));
  const opened = space.accounts.map((key) => putOf(key, space.newValue(`${OPENING_BALANCE} `)));
  return [
    ...random.flatMap((kind) => draws(() => generator.call(kind))),
    ...(permissions === undefined ? [] : draws(() => guarded.request()).filter((one) => one.kind === "txn")),
    ...(hasStep(mix, "append") ? [ifUnchanged([list], [appended], [{ kind: "range", key: list }])] : []),
    ...(hasStep(mix, "transfer") ? [ifUnchanged([space.bank.key], opened, [{ kind: "range", ...space.bank }])] : []),
  ];
}

function ifUnchanged(keys: readonly string[], success: readonly Call[], failure: readonly Call[]): TxnCall {
  const compare = keys.map((key) => ({ key, result: "=", target: "mod", operand: REVISION }) as const);
  return { kind: "txn", compare, success, failure };
}
