/** The entry point of a load worker thread, which sends its share of the operation mix until it is terminated. */
import { parentPort, workerData } from "node:worker_threads";
import { assert } from "../../../base/assert.ts";
import { Prng } from "../../../base/prng.ts";
import { Login } from "../../../client/login.ts";
import { nodeClock as clock } from "../../../env/node/clock.ts";
import { nodeStreams } from "../../../env/node/streams.ts";
import { tlsStreams } from "../../../env/node/streams-tls.ts";
import { pollUntilNone } from "../../../env/poll.ts";
import { Account } from "../../history/account.ts";
import { RelayedLog } from "../../history/relay/relayed-log.ts";
import { StallMeter } from "../../host/stall-meter.ts";
import { Keys } from "../keys.ts";
import { KvWorkload } from "../kv.ts";
import { Mix } from "../mix.ts";
import { NoSpaceTracker } from "../no-space.ts";
import { Values } from "../values.ts";
import { WriteBudget } from "../write-budget.ts";
import type { FromWorker, ToWorker, WorkerSetup } from "./messages.ts";

const POLL_MS = 10;

const setup = workerData as WorkerSetup;
const { plan, share, originMs } = setup;
// A clock that started with this thread would make the history's times incomparable, and its checks meaningless.
assert(clock.monotonicMs() >= setup.createdMs, "all threads share one monotonic clock");

const post = (message: FromWorker): void => parentPort?.postMessage(message);
const nowNs = (): number => Math.round((clock.monotonicMs() - originMs) * 1e6);
const recorder = new RelayedLog(setup.relay);
const account = new Account();
const values = new Values(plan.keys.valueBytes, plan.largeBytes, setup.largePuts);
const logins = setup.users.map((user) => new Login(user));
const workload = new KvWorkload(new Keys(plan.keys), values, recorder, {
  perRange: plan.keys.perRange,
  profile: plan.profile,
  deviations: plan.deviations,
  prng: new Prng(setup.seed),
  keyStates: setup.keyStates,
  onChange: (key, revision, isDeletion) => recorder.change(key, revision, isDeletion),
});
const mix = new Mix({
  plan,
  share,
  ownsTurn: (turn) => turn % share.count === share.index,
  logins,
  network: setup.tls === null ? nodeStreams : tlsStreams(setup.tls),
  clock,
  nowNs,
  values,
  workload,
  recorder,
  account,
  refusals: new NoSpaceTracker(setup.refusals),
  writeBudget: setup.writeBudget && new WriteBudget(stopAtBudget, setup.writeBudget),
});
mix.calls.endedOutsideLanes = () => post({ kind: "large-ended" });
const aborted = new AbortController();
let phaseEnded = new AbortController();
let meter: StallMeter | null = null;
/** The phase that still starts operations. */
let starting: number | null = null;

function restartAt(revision: number): void {
  workload.restartAt(revision);
  for (const login of logins) login.forget(login.token);
}

function stopAtBudget(): void {
  post({ kind: "budget-exhausted" });
  aborted.abort();
}

async function run(order: Extract<ToWorker, { kind: "run" }>): Promise<void> {
  meter ??= new StallMeter(clock, nowNs);
  const before = performance.eventLoopUtilization();
  const stopped = (): void => {
    starting = null;
    post({ kind: "stopped", busy: performance.eventLoopUtilization(before).utilization });
  };
  starting = order.phase;
  phaseEnded = new AbortController();
  const unsent = await mix.run({ ...order, signal: AbortSignal.any([aborted.signal, phaseEnded.signal]), stopped });
  post({ kind: "ended", unsent, dropped: account.take(), hostStalls: meter.found });
}

/**
 * Connects and logs in, so that the first phase measures neither. A login that fails here is repeated by the first
 * request that needs it, which records the error.
 */
async function open(): Promise<void> {
  const polling = { clock, intervalMs: POLL_MS, timeoutMs: setup.connectMs, signal: aborted.signal };
  await pollUntilNone(() => mix.connecting, polling);
  const { unconnected } = mix;
  const pending = new Set<Login>();
  const loggingIn = mix.lasting.flatMap(({ login, link: { connection } }) => {
    if (login === undefined || pending.has(login) || connection === null) return [];
    pending.add(login);
    return [login.begin(connection)];
  });
  await Promise.all(loggingIn);
  post({ kind: "opened", unconnected });
}

parentPort?.on("message", async (message: ToWorker) => {
  if (message.kind === "run") await run(message);
  else if (message.kind === "restart") restartAt(message.revision);
  else if (message.kind === "end-phase") phaseEnded.abort();
  else if (message.kind === "abort") aborted.abort();
  else if (starting !== null && mix.calls.hasCapacity) mix.putLarge(starting, message.members);
  else post({ kind: "large-ended" });
});
await open();
