/** Decides before a run whether it keeps one whole history, is checked in epochs, or cannot be held at all. */

import { CHECK_KINDS } from "../checks/catalogue.ts";
import { type Amounts, amountText, HISTORY_LIMITS, OPERATION_IDS_MAX, RESOURCES } from "../history/limits.ts";
import type { WorkloadKind } from "../load/kind.ts";
import { canShowGrowth, LIFE_MIN_NS } from "../metrics/growth.ts";
import { measureOf } from "../metrics/measures.ts";
import { readThresholds } from "../metrics/thresholds.ts";
import { formatCount } from "../model/format.ts";
import { sharesEvents } from "../model/history.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../model/operations.ts";
import {
  asksForEpochs,
  DEFAULT_EPOCHS,
  type EpochPlan,
  isExternal,
  loadDurationMs,
  type Phase,
  type Plan,
} from "../model/plan.ts";
import { hasRestore } from "../model/restore.ts";
import { traitsOf } from "../model/store-traits.ts";
import { validatePlan } from "../plan/plan.ts";
import { scaled } from "../plan/scale.ts";
import { settingsOf } from "../plan/workloads.ts";
import type { Registry } from "../registry.ts";

/** A closed loop of this length fills a history at 14,000 requests a second. */
const LONG_CLOSED_LOOP_MS = 30 * 60_000;
/** A shorter run whose workloads' settings would fill a history asks for more than their clients can send. */
const LONG_WORKLOAD_SECONDS = 300;
/** The harness's memory in a run in epochs, as measured with 200,000 and 1,000,000 preloaded keys. */
const EPOCH_MEMORY = { baseBytes: 400e6, bytesPerKey: 500 } as const;
/** A plan that needs this much memory draws a warning, which suggests a number of keys that needs the lesser amount. */
const MUCH_MEMORY_BYTES = 1e9;
const SUGGESTED_MEMORY_BYTES = 900e6;
/** The share of a history that a suggested duration fills. */
const SUGGESTED_SHARE = 0.9;

/** The epochs of the plan's run, or null if it keeps one whole history. */
export function epochsOf(plan: Plan, registry: Registry): EpochPlan | null {
  const scheduled = scheduledAmounts(plan);
  // One history can hold more deliveries than events, but in gigabytes of memory, so epochs start at the lower limit.
  const unshared = { ...scheduled, events: scheduled.deliveries };
  const isTooLong = excessOf(expectedAmounts(plan, registry, unshared)) !== null;
  const isWanted = asksForEpochs(plan) || (isTooLong && whyStateGrows(plan, registry) === null);
  return isWanted && whyWhole(plan, registry) === null ? (plan.epochs ?? DEFAULT_EPOCHS) : null;
}

/** Why the plan is sure to end at a limit, in one line, or null if it may run to its end. */
export function whyTooLong(plan: Plan, registry: Registry): string | null {
  const { operations, events, deliveries } = scheduledAmounts(plan);
  if (operations > OPERATION_IDS_MAX)
    return `plan ${plan.name} sends about ${amountText("operations", operations)}, but a run has at most ${amountText("operations", OPERATION_IDS_MAX)}: lower its rate or its duration`;
  const ofPhases = plan.checks.includes("watch") ? { operations, events, deliveries } : { operations };
  const scheduled = registry.workloads.filter(({ isScheduled }) => isScheduled);
  const excess = excessOf(withWorkloads(ofPhases, plan, scheduled));
  // Whether the checker's state outgrows its own limit is not certain, so a plan that asks for epochs may try.
  const obstacle = whyWhole(plan, registry) ?? (asksForEpochs(plan) ? null : whyStateGrows(plan, registry));
  if (excess === null || obstacle === null) return null;
  return `plan ${plan.name} ${excess}, and it cannot be checked in flat memory: ${obstacle}${orShorter(plan, registry)}`;
}

/** What the user should know beforehand about a plan that may end at a limit, or is too short for its thresholds. */
export function lengthWarnings(plan: Plan, registry: Registry): readonly string[] {
  return [...limitWarnings(plan, registry), ...keyWarnings(plan, registry), ...growthWarnings(plan)];
}

/** The checker's base and the recorder's names have every key that has been written, and so do a workload's lists. */
function keyWarnings(plan: Plan, registry: Registry): readonly string[] {
  const { count, preload = false } = plan.keys;
  const writes = sumOver(plan.phases, (phase) => {
    const share = writeShareOf(phase);
    return share > 0 && phase.loop.kind === "closed" ? count : share * requestsOf(phase);
  });
  const keys = preload ? count : Math.min(count, Math.round(writes));
  const bytesPerKey = bytesPerKeyOf(plan, registry);
  const bytes = EPOCH_MEMORY.baseBytes + keys * bytesPerKey;
  if (bytes < MUCH_MEMORY_BYTES || epochsOf(plan, registry) === null) return [];
  // A page in flight is a larger share of fewer keys, so the suggestion assumes the most that a key can take.
  const mostPerKey = bytesPerKeyOf({ ...plan, keys: { ...plan.keys, count: 1 } }, registry);
  const fewer = Number(Math.floor((SUGGESTED_MEMORY_BYTES - EPOCH_MEMORY.baseBytes) / mostPerKey).toPrecision(2));
  return [
    `checking ${formatCount(keys)} keys in epochs takes about ${(bytes / 1e9).toFixed(1)} GB of memory: if the host lacks that, add --set keys.count=${fewer}`,
  ];
}

function bytesPerKeyOf(plan: Plan, registry: Registry): number {
  const ofWorkloads = sumOver(registry.workloads, (kind) => {
    const settings = settingsOf(plan, kind);
    return settings === null ? 0 : (kind.bytesPerKey?.(settings, plan) ?? 0);
  });
  return EPOCH_MEMORY.bytesPerKey + ofWorkloads;
}

/** Ends a sentence with the duration at which the plan fits one history, if there is one. */
function orShorter(plan: Plan, registry: Registry): string {
  const amounts = expectedAmounts(plan, registry);
  const share = Math.max(...RESOURCES.map((name) => (amounts[name] ?? 0) / HISTORY_LIMITS[name]));
  const closedMs = sumOver(plan.phases, ({ loop, durationMs }) => (loop.kind === "closed" ? durationMs : 0));
  const minutes = Math.floor(((loadDurationMs(plan) * SUGGESTED_SHARE) / share - closedMs) / 60_000);
  const shorter = minutes < 1 ? null : scaled(plan, { durationMs: minutes * 60_000 });
  if (shorter === null || validatePlan(shorter, registry).length > 0)
    return "; as it is, only a lighter load would fit";
  return `; as it is, a duration of ${minutes}m would fit`;
}

function growthWarnings(plan: Plan): readonly string[] {
  if (plan.phases.some((phase) => phase.measured && canShowGrowth(phase))) return [];
  if (!readThresholds(plan).thresholds.some(({ figure }) => measureOf(figure)?.isGrowth)) return [];
  return [
    `the run cannot pass: a threshold on growth needs a phase with ${LIFE_MIN_NS / 60e9} minutes of constant load; run for longer, or remove it`,
  ];
}

function limitWarnings(plan: Plan, registry: Registry): readonly string[] {
  if (asksForEpochs(plan)) {
    const whole = whyWhole(plan, registry);
    if (whole !== null)
      return [`epochs and stopEarly have no effect, and the run ends if its history is full: ${whole}`];
    const grows = whyStateGrows(plan, registry);
    return grows === null ? [] : [`memory will not stay flat, and the run ends if it reaches a limit: ${grows}`];
  }
  if (epochsOf(plan, registry) !== null) return [];
  const excess = excessOf(expectedAmounts(plan, registry));
  if (excess !== null) {
    const obstacle = whyWhole(plan, registry) ?? whyStateGrows(plan, registry);
    return [
      `the run may end early: it ${excess}, and it cannot be checked in flat memory: ${obstacle}${orShorter(plan, registry)}`,
    ];
  }
  const closedMs = sumOver(plan.phases, ({ loop, durationMs }) => (loop.kind === "closed" ? durationMs : 0));
  if (closedMs < LONG_CLOSED_LOOP_MS) return [];
  const limit = amountText("operations", HISTORY_LIMITS.operations);
  return [`the run ends if its closed loops send more than ${limit}: add --set 'epochs={}' to check it as it goes`];
}

/** Epochs are checked on a thread that loads no plugin. */
function whyWhole(plan: Plan, registry: Registry): string | null {
  if (hasRestore(plan)) return "a restore is checked against the whole history";
  if (plan.apps !== undefined) return "applications are checked against the whole history";
  const whole = registry.checks.find(
    (kind) => plan.checks.includes(kind.name) && !(kind.checksEpochs === true && CHECK_KINDS.includes(kind)),
  );
  return whole === undefined ? null : `the check ${whole.name} needs the whole history`;
}

/** The checker must remember every revision that a member may still serve. */
function whyStateGrows(plan: Plan, registry: Registry): string | null {
  const workloads = registry.workloads.filter((kind) => settingsOf(plan, kind) !== null);
  const writes = plan.phases.some((phase) => writeShareOf(phase) > 0);
  if (!writes && workloads.length === 0) return null;
  if (isExternal(plan.target)) return "an external cluster has other clients, whose compactions are not recorded";
  if (traitsOf(plan.target).deviations.includes("own-compaction"))
    return "the store compacts on its own schedule, which no setting changes";
  return workloads.some(({ compacts }) => compacts) ? null : "no workload compacts, so add --set compactions.every=1m";
}

/** The first limit of a whole history that is exceeded, as a predicate for a sentence about the plan. */
function excessOf(planned: Partial<Amounts>): string | null {
  const resource = RESOURCES.find((name) => (planned[name] ?? 0) > HISTORY_LIMITS[name]);
  if (resource === undefined) return null;
  const limit = amountText(resource, HISTORY_LIMITS[resource]);
  return `records about ${amountText(resource, planned[resource] ?? 0)}, but one history holds ${limit}`;
}

/** Leaves out what depends on the store's speed or state, such as closed loops and conditional writes. */
function scheduledAmounts(plan: Plan): Pick<Amounts, "operations" | "events" | "deliveries"> {
  const { phases, members, keys, clients } = plan;
  const puts = sumOver(phases, (phase) => {
    const weight = phase.mix.put ?? 0;
    return weight === 0 ? 0 : (requestsOf(phase) * weight) / sumOver(Object.values(phase.mix), Number);
  });
  // By default every second watcher covers all keys. The half that the others cover may get few writes.
  const watchersPerKey =
    clients.watchedKeys == null
      ? Math.ceil(clients.watchersPerMember / 2)
      : clients.watchersPerMember * Math.min(1, clients.watchedKeys / keys.count);
  // A watch that starts in the future may never get an event.
  const deliveries = typeof clients.watchFrom === "number" ? 0 : puts * watchersPerKey * members;
  // Many watchers share two records of an event: one with its prev_kv, and one without.
  const events = sharesEvents(clients.watchersPerMember * members) ? Math.min(deliveries, 2 * puts) : deliveries;
  return { operations: sumOver(phases, requestsOf), events, deliveries };
}

/** Adds the workloads' records. Most of their clients wait for each response, so a slow store gets fewer. */
function expectedAmounts(plan: Plan, registry: Registry, ofPhases = scheduledAmounts(plan)): Partial<Amounts> {
  const isLong = loadDurationMs(plan) >= LONG_WORKLOAD_SECONDS * 1000;
  const workloads = registry.workloads.filter(({ isScheduled }) => isLong || isScheduled);
  return withWorkloads(ofPhases, plan, workloads);
}

function withWorkloads(ofPhases: Partial<Amounts>, plan: Plan, workloads: readonly WorkloadKind[]): Partial<Amounts> {
  const amounts = { ...ofPhases };
  const seconds = loadDurationMs(plan) / 1000;
  for (const kind of workloads) {
    const settings = settingsOf(plan, kind);
    const rates = settings === null ? undefined : kind.recordsPerSecond?.(settings, plan);
    for (const name of RESOURCES) amounts[name] = (amounts[name] ?? 0) + (rates?.[name] ?? 0) * seconds;
  }
  return amounts;
}

function writeShareOf({ mix }: Phase): number {
  const weight = sumOver(OPERATION_CLASSES, (name) => (OPERATIONS[name].request === "get" ? 0 : (mix[name] ?? 0)));
  return weight === 0 ? 0 : weight / sumOver(Object.values(mix), Number);
}

function requestsOf({ loop, durationMs }: Phase): number {
  if (loop.kind === "closed") return 0;
  const { ratePerSecond, to = ratePerSecond } = loop;
  return (((ratePerSecond + to) / 2) * durationMs) / 1000;
}

function sumOver<Item>(items: readonly Item[], amountOf: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + amountOf(item), 0);
}
