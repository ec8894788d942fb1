/**
 * The differential test's core. It sends each step of a random sequence to every server and requires etcd-ts to reply
 * as the others do. Between sequences it empties and compacts the stores, so that a failing sequence can be replayed on
 * its own.
 */
import { isDeepStrictEqual } from "node:util";
import { Prng } from "../../../src/base/prng.ts";
import {
  AlarmRequest,
  CompactionRequest,
  DeleteRangeRequest,
  LeaseRevokeRequest,
  PutRequest,
  RangeRequest,
  type RangeResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { Cleanups } from "../../support/owner.ts";
import { RaisedAlarms } from "./alarms.ts";
import { DIFFERENCES_TO_3_4, without } from "./differences.ts";
import { Generator, type Kind, LEASES } from "./generate.ts";
import { type Reply, replyText, revisionOf } from "./reply.ts";
import { shrink } from "./shrink.ts";
import { formatStep, mayReplace, near, resolve, type Step } from "./step.ts";
import { type ServerVersion, Target } from "./target.ts";

export interface ComparisonOptions {
  readonly seed: number;
  /** The minimum number of requests, rounded up to whole sequences. */
  readonly requests: number;
  readonly kinds: readonly Kind[];
  /** The servers to compare. The first one must be etcd-ts. */
  readonly versions: readonly ServerVersion[];
  readonly log: (text: string) => void;
}

export interface ComparisonResult {
  readonly requests: number;
  /** A report of the first difference, with the shortest sequence that reproduces it, or null if there was none. */
  readonly difference: string | null;
}

interface Difference {
  readonly step: Step;
  readonly replies: readonly { readonly name: string; readonly reply: Reply }[];
}

const SEQUENCE_LENGTH = 150;
const SHRINK_ATTEMPTS_MAX = 150;
const WARM_UP_REVISIONS = 150;
const UNEXPLAINED_STEPS = 20;

/** Starts the servers, compares them and stops them. Throws if a server fails to start or to respond. */
export async function compareServers(options: ComparisonOptions): Promise<ComparisonResult> {
  const servers = new Servers(options.versions);
  try {
    await servers.recreate();
    const prng = new Prng(options.seed);
    let requests = 0;
    while (requests < options.requests) {
      const steps = new Generator(prng.fork(), options.kinds).sequence(SEQUENCE_LENGTH);
      // Skip the reset before the first sequence, so that it covers stores that were never compacted.
      if (requests > 0) await servers.play(resetSteps(options.kinds));
      const difference = await servers.play(steps);
      requests += steps.length;
      if (difference !== null) return { requests, difference: await explain(servers, steps, difference, options) };
    }
    return { requests, difference: null };
  } finally {
    await servers.end();
  }
}

/** Returns steps that delete all keys, leases and alarms, and then compact to the current revision. */
function resetSteps(kinds: readonly Kind[]): readonly Step[] {
  const everything = Uint8Array.of(0);
  const alarms = [1n, 77n].flatMap((memberId) => [1, 2].map((alarm) => ({ memberId, alarm })));
  const steps: readonly Step[] = [
    ...alarms.map(
      (alarm): Step => ({ kind: "alarm", request: AlarmRequest.create({ action: 2, ...alarm } as AlarmRequest) }),
    ),
    { kind: "deleteRange", request: DeleteRangeRequest.create({ key: everything, rangeEnd: everything }) },
    ...LEASES.map((id): Step => ({ kind: "leaseRevoke", request: LeaseRevokeRequest.create({ id }) })),
    { kind: "compact", request: CompactionRequest.create({ revision: near(0) }) },
  ];
  return steps.filter(({ kind }) => kinds.includes(kind));
}

class Servers {
  readonly #versions: readonly ServerVersion[];
  #targets: readonly Target[] = [];
  readonly #cleanups = new Cleanups();
  #newest = 1;
  /** The revisions of all successful compactions. */
  #compactions = new Set<number>();
  /**
   * Compacted revisions for which Go etcd stores a hash that differs from the one before the compaction, whereas
   * etcd-ts keeps that one: revisions without a live key, and 0, whose empty hash then answers requests for the newest.
   */
  #oddHashes = new Set<number>();
  /** The revision of the last successful compaction, or -1 if there was none. */
  #compactedAt = -1;
  /** Revisions in which a key may have been deleted and put again. */
  #replaced = new Set<number>();
  #alarms = new RaisedAlarms();

  constructor(versions: readonly ServerVersion[]) {
    this.#versions = versions;
  }

  /** Replaces the servers with new ones that have empty stores. */
  async recreate(): Promise<void> {
    await this.end();
    this.#targets = await Promise.all(this.#versions.map((version) => Target.start(version, this.#cleanups)));
    this.#newest = 1;
    this.#compactions = new Set();
    this.#oddHashes = new Set();
    this.#replaced = new Set();
    this.#compactedAt = -1;
    this.#alarms = new RaisedAlarms();
  }

  async end(): Promise<void> {
    await Promise.all(this.#targets.map((target) => target.stop()));
    await this.#cleanups.run();
    this.#targets = [];
  }

  /** Whether all servers have the same keys at the same revision, so that a reset leaves them in the same state. */
  async haveSameState(): Promise<boolean> {
    const everything = Uint8Array.of(0);
    const request = RangeRequest.create({ key: everything, rangeEnd: everything });
    const replies = await this.#sendToAll({ kind: "range", request });
    return replies.every(({ reply }) => isDeepStrictEqual(reply, replies[0]?.reply));
  }

  /** Sends the steps to all servers. Returns the first difference, or null. */
  async play(steps: readonly Step[]): Promise<Difference | null> {
    for (const step of steps) {
      if (this.#hitsOddHash(step) || this.#hitsEtcdBug(step)) continue;
      const replies = await this.#sendToAll(step);
      const [ours, ...others] = replies;
      if (ours === undefined) throw new Error("no server");
      await this.#track(step, ours.reply);
      for (const other of others) {
        if (!isSame(step, ours.reply, other) && !(await this.#matchesOnRetry(step, ours.reply, other)))
          return { step, replies };
      }
    }
    return null;
  }

  #hitsOddHash(step: Step): boolean {
    return step.kind === "hashKv" && this.#oddHashes.has(resolve(step.request.revision, this.#newest));
  }

  /**
   * Since 3.4.34 and 3.5.16, Go etcd treats a key that one transaction deleted and put again as deleted at that
   * revision (etcd issue 22376). Compacting there loses the key and a later read crashes the server; a hash there may
   * include compacted changes.
   */
  #hitsEtcdBug(step: Step): boolean {
    if (step.kind !== "compact" && step.kind !== "hashKv") return false;
    return this.#replaced.has(resolve(step.request.revision, this.#newest) || this.#newest);
  }

  /**
   * Go etcd records a watcher's `prev_kv` flag only after registering the watcher, so historical events occasionally
   * arrive without previous values. A Go etcd that differs on such a watch gets one retry; etcd-ts never does.
   */
  async #matchesOnRetry(step: Step, ours: Reply, other: ServerReply): Promise<boolean> {
    if (step.kind !== "watch" || !step.request.creates.some(({ prevKv }) => prevKv)) return false;
    const target = this.#targets.find(({ version }) => version.name === other.name);
    return target !== undefined && isSame(step, ours, { ...other, reply: await target.run(step, this.#newest, ours) });
  }

  async #track(step: Step, reply: Reply): Promise<void> {
    if (step.kind === "txn" && mayReplace(step.request)) this.#replaced.add(revisionOf(reply));
    if (step.kind === "compact" && reply.error === null) {
      const revision = resolve(step.request.revision, this.#newest);
      this.#compactedAt = revision;
      this.#compactions.add(revision);
      if (revision === 0 || !(await this.#hasKeysAt(revision))) this.#oddHashes.add(revision);
    }
    this.#newest = Math.max(this.#newest, revisionOf(reply));
    if (step.kind === "alarm" && reply.error === null) this.#alarms.record(step.request);
  }

  async #hasKeysAt(revision: number): Promise<boolean> {
    const everything = Uint8Array.of(0);
    const request = RangeRequest.create({ key: everything, rangeEnd: everything, revision, countOnly: true });
    const reply = await this.#targets[0]?.run({ kind: "range", request }, this.#newest, null);
    return (reply?.response as RangeResponse | null)?.count !== 0;
  }

  async #sendToAll(step: Step): Promise<readonly ServerReply[]> {
    const state = {
      alarms: this.#alarms,
      newest: this.#newest,
      compacted: this.#compactedAt,
      compactions: this.#compactions,
    };
    const skipsOld = DIFFERENCES_TO_3_4.some(({ skips }) => skips?.(step, state) === true);
    const first = step.kind === "watch" ? await this.#targets[0]?.run(step, this.#newest, null) : undefined;
    const pending = this.#targets.map(async (target, at): Promise<ServerReply | null> => {
      const { name, release } = target.version;
      if (release === "3.4" && skipsOld) return null;
      const known = at === 0 ? first : undefined;
      const reply = known ?? (await target.run(step, this.#newest, first ?? null));
      const ignoresChunks = [target, this.#targets[0]].some((each) => each?.version.knobSeed !== undefined);
      return { name, reply, isOld: release === "3.4", ignoresChunks };
    });
    return (await Promise.all(pending)).filter((reply) => reply !== null);
  }
}

interface ServerReply {
  readonly name: string;
  readonly reply: Reply;
  readonly isOld: boolean;
  /** True if this server or the first has tiny knobs, which decide where the chunks of a RangeStream end. */
  readonly ignoresChunks: boolean;
}

function isSame(step: Step, ours: Reply, other: ServerReply): boolean {
  const differences = other.isOld ? DIFFERENCES_TO_3_4 : [];
  const mask = (reply: Reply): Reply =>
    differences.reduce((seen, { mask }) => mask?.(step, seen) ?? seen, without(other.ignoresChunks, reply, ["chunks"]));
  return isDeepStrictEqual(mask(ours), mask(other.reply));
}

async function explain(
  servers: Servers,
  steps: readonly Step[],
  found: Difference,
  { seed, kinds, log, versions }: ComparisonOptions,
): Promise<string> {
  log(["replies differ for", formatStep(found.step), ...repliesText(found), "shrinking the sequence"].join("\n"));
  let latest = found;
  const reproduces = async (candidate: readonly Step[]): Promise<boolean> => {
    const difference = await servers.play(candidate);
    // Only a difference in the last step counts. Any other is a different bug.
    const isSameBug =
      difference !== null && difference.step === candidate.at(-1) && difference.step.kind === found.step.kind;
    if (isSameBug) latest = difference;
    return isSameBug;
  };
  const reproducesAfterReset = async (candidate: readonly Step[]): Promise<boolean> => {
    if (!(await servers.haveSameState())) {
      await servers.recreate();
      await servers.play(warmUpSteps());
    }
    await servers.play(resetSteps(kinds));
    return reproduces(candidate);
  };
  const reproducesFromEmpty = async (candidate: readonly Step[]): Promise<boolean> => {
    await servers.recreate();
    return reproduces(candidate);
  };
  const whole = steps.slice(0, steps.indexOf(found.step) + 1);
  let shortest: readonly Step[] = whole.slice(-UNEXPLAINED_STEPS);
  let from = `The difference depends on earlier sequences. The last ${shortest.length} steps:`;
  if (await reproducesAfterReset(whole)) {
    shortest = await shrink(whole, reproducesAfterReset, SHRINK_ATTEMPTS_MAX);
    const needsNoHistory = await reproducesFromEmpty(shortest);
    from = needsNoHistory ? "From empty stores:" : "From stores that were written, emptied and compacted:";
  } else if (await reproducesFromEmpty(whole)) {
    shortest = await shrink(whole, reproducesFromEmpty, SHRINK_ATTEMPTS_MAX);
    from = "From empty stores that were never compacted:";
  }
  return [
    `etcd-ts differs from ${namesOf(versions.slice(1))} (seed ${seed})`,
    from,
    ...shortest.map((step) => `  ${formatStep(step)}`),
    "Replies to the last step:",
    ...repliesText(latest),
  ].join("\n");
}

function repliesText({ replies }: Difference): readonly string[] {
  return replies.map(({ name, reply }) => `  ${name}: ${replyText(reply)}`);
}

function warmUpSteps(): readonly Step[] {
  const request = PutRequest.create({ key: Uint8Array.of(97) });
  return Array.from({ length: WARM_UP_REVISIONS }, () => ({ kind: "put", request }));
}

function namesOf(versions: readonly ServerVersion[]): string {
  return versions.map(({ name }) => name).join(" or ");
}
