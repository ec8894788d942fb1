/**
 * A simulated machine: a disk and clocks that persist, and a process that can crash and restart. The process is the
 * production member with the production WAL. Everything reaches it through `run`, which handles pauses and crashes.
 */
import type { ClusterId, MemberId } from "../../base/ids.ts";
import type { Prng } from "../../base/prng.ts";
import type { Trace } from "../../env/trace.ts";
import type { ClusterTransportHandler } from "../../env/transport.ts";
import { openMemoryBackend } from "../../etcd/backend/memory.ts";
import { bootstrapStateOf } from "../../etcd/cluster/bootstrap.ts";
import { initialMember } from "../../etcd/cluster/members.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { MemberOptions } from "../../etcd/member/options.ts";
import { type MemberStorage, openStorage, storageWith } from "../../etcd/member/storage.ts";
import type { ClusterMember, Configuration, Identity, Message } from "../../etcd/model.ts";
import { AutoCompaction } from "../../etcd/service/auto-compaction.ts";
import { ClusterService } from "../../etcd/service/cluster.ts";
import { KvService } from "../../etcd/service/kv.ts";
import { LeaseService } from "../../etcd/service/lease.ts";
import type { MutationHooks } from "../../etcd/service/mutation-hooks.ts";
import { takeStartNumber } from "../../etcd/wal/start-number.ts";
import type { AppendDone } from "../../etcd/wal/wal.ts";
import type { Batch } from "../checkers/known-log.ts";
import { checkPowerCut } from "../checkers/power-cut.ts";
import type { RaftSafety } from "../checkers/raft-safety.ts";
import { isCompactionFinished } from "../checkers/store-contents.ts";
import type { MemberApi } from "../model.ts";
import { MachineClock } from "./clock.ts";
import { isDiskError, MachineDisk } from "./disk.ts";
import { withLateCommits } from "./late-commits.ts";
import { LogCompactions } from "./log-compactions.ts";
import type { Network } from "./network.ts";
import type { MemberObserver, Observed } from "./observer.ts";
import { SlowReadingMember } from "./slow-reads.ts";
import type { NetworkPort, NetworkProcess } from "./streams.ts";
import { TransportTap } from "./transport-tap.ts";
import { machineName, memberId, type World } from "./world.ts";

const CLUSTER = 0xfa017n as ClusterId;
const REQUEST_MAX_BYTES = 1536 * 1024;
/** Smaller than in production, because a power cut processes every preallocated sector. */
const PREALLOCATE_BYTES = 16 * 1024;
/** Maximum delay of a callback that the member schedules for its next event loop turn. */
const TURN_US = 20;
/** Cap on the delay of a commit of the store, on a slow disk. */
const VISIBLE_MAX_MS = 1_500;
/** The length of a turn beside other long work, as a share of one between slices. Such work takes many more turns. */
const BUSY_TURN_SHARE = 0.2;
/** A pause costs a process this many heartbeat intervals at most: one late tick, and half the wait for the next. */
const PAUSE_HEARTBEATS = 1.5;
/** Mean delay before the supervisor restarts a process that exited. */
const RESTART_MEAN_US = 500_000;

export interface MachineParts {
  readonly world: World;
  readonly safety: RaftSafety;
  readonly network: () => Network;
  readonly hooks: MutationHooks;
  readonly observers: readonly MemberObserver[];
}

/** One incarnation of the process, from start to exit. */
export class Process implements NetworkProcess {
  alive = true;
  paused = false;
  pausedAtUs = 0;
  resumedAtUs = 0;
  /** Whether a graceful shutdown has been asked for, and whether it has reached `Member.stop`. */
  isLeaving = false;
  isStopping = false;
  /** Callbacks that became due while the process was paused. */
  readonly deferred: (() => void)[] = [];
  /** Called when the process exits. */
  readonly onEnd: Set<() => void> = new Set();
  handler: ClusterTransportHandler<Message> | null = null;
  peers: ReadonlyMap<MemberId, readonly string[]> | null = null;
  readonly heardOf: Set<MemberId> = new Set();
  removed: ReadonlySet<MemberId> = new Set();
  /** `storage`, `member` and `api` are null until the process has opened its storage. */
  storage: MemberStorage | null = null;
  member: Member | null = null;
  api: MemberApi | null = null;
}

export class Machine implements NetworkPort, Observed {
  readonly name: string;
  readonly number: number;
  readonly disk: MachineDisk;
  readonly clock: MachineClock;
  readonly logCompactions: LogCompactions;
  readonly addresses: Set<string>;
  readonly tap: TransportTap;
  /** Called in the member's process before each turn of work that takes many turns, such as loading a snapshot. */
  betweenSlices: (() => void) | null = null;
  readonly #parts: MachineParts;
  readonly #rng: Prng;
  #process: Process | null = null;
  /**
   * Whether the current event may have changed the member's state, which only its event loop turns and sync callbacks
   * do.
   */
  #touched = false;
  #hasRun = false;
  #skippedUs = 0;
  /** Whether the WAL has begun a segment since its last sync. */
  #hasNewSegment = false;
  /** The occasions on which a power cut was tried on a copy of the disk. One of each is enough. */
  readonly #tried = new Set<string>();
  /** The machine's --initial-cluster; null for a spare that has not been added. */
  #initialCluster: readonly ClusterMember[] | null = null;
  #isRetired = false;

  constructor(number: number, parts: MachineParts) {
    const { world } = parts;
    const { scenario, scheduler } = world;
    this.number = number;
    this.name = machineName(number);
    this.addresses = new Set([`http://${this.name}:2380`]);
    if (number < scenario.members) this.#initialCluster = initialMembersOf(scenario.members);
    this.#parts = parts;
    this.#rng = world.rng(`machine ${number}`);
    this.logCompactions = new LogCompactions(scenario.logCompaction);
    this.disk = new MachineDisk(scenario.disk, scheduler, world.rng(`disk ${number}`));
    this.clock = new MachineClock(scheduler, scenario.clockRates[number] ?? 1);
    this.tap = new TransportTap(this, world, parts.observers);
    this.disk.renamed = (name) => {
      if (!name.endsWith(".wal")) return;
      this.#hasNewSegment = true;
      world.reach("new WAL segment", number);
    };
  }

  get process(): Process | null {
    return this.#process;
  }

  get member(): Member | null {
    return this.#process?.member ?? null;
  }

  get runningUs(): number {
    return this.#parts.world.scheduler.nowUs - this.#skippedUs;
  }

  get isServing(): boolean {
    return this.#process?.paused === false && this.#process.member?.isServing === true;
  }

  get storage(): MemberStorage | null {
    return this.#process?.storage ?? null;
  }

  /** Whether the machine is an initial member, or the operator has tried to add it. */
  get isKnown(): boolean {
    return this.#initialCluster !== null;
  }

  /** Whether the machine was removed and is shut down permanently. */
  get isRetired(): boolean {
    return this.#isRetired;
  }

  /** The current peer URL. Earlier ones keep working. */
  get address(): string {
    return [...this.addresses].at(-1) as string;
  }

  /** Runs a step in `process`: immediately, after it resumes if it is paused, or never if it has died. */
  run(process: Process, action: () => void): void {
    if (!process.alive) return;
    if (process.paused) {
      process.deferred.push(action);
      return;
    }
    this.#parts.world.attempt(this.name, action);
  }

  /** Checks the member's invariants. Called after each event. */
  observe(): void {
    if (!this.#touched) return;
    this.#touched = false;
    const member = this.#process?.member;
    if (member == null) return;
    const { status, configuration } = member;
    const { safety, observers } = this.#parts;
    safety.observe(this.number, { status, configuration }, this.#stored());
    for (const observer of observers) observer.observed?.(this, member, status);
  }

  #stored(): number {
    return this.#process?.storage?.buffer.durableBase?.index ?? 0;
  }

  /** Configures the machine to join a cluster of `others` when it starts. */
  joins(others: readonly Machine[]): void {
    const all = [...others, this];
    this.#initialCluster ??= all.map((machine) => initialMember(memberId(machine.number), [machine.address]));
  }

  /** Adds a new peer URL and makes it the current one. */
  move(): void {
    this.addresses.add(`http://${this.name}:${2380 + this.addresses.size}`);
  }

  retire(): void {
    if (this.#isRetired) return;
    this.#isRetired = true;
    if (this.#process !== null) this.crash("kill");
  }

  /** Starts a process unless one is running. If one is shutting down, the new one follows it. */
  start(): void {
    if (this.#process?.isLeaving === true)
      this.#process.onEnd.add(() => void this.#parts.world.scheduler.after(1, () => this.start()));
    if (this.#process !== null || this.#isRetired || !this.isKnown) return;
    const process = new Process();
    this.#process = process;
    this.#parts.world.log(this.name, () => "starts");
    if (this.#hasRun) this.#parts.world.reach("recovery", this.number);
    this.#hasRun = true;
    void this.#open(process).catch((error: unknown) => this.#failed(process, "start", error));
  }

  /** Ends the process at once. With "power", unsynced writes may be lost. */
  crash(how: "kill" | "power"): void {
    if (this.#process === null) return;
    if (how === "power") {
      const lost = this.disk.powerCut();
      this.#parts.world.log(this.name, () => `loses power and ${lost} unsynced changes`);
      if (lost > 0) this.#parts.world.count("power cuts that lost writes");
    } else this.#parts.world.log(this.name, () => "is killed");
    this.#gone(how === "power" ? "power" : "exit");
  }

  /** Shuts down gracefully, as the server does. A paused, starting or stopping process is killed instead. */
  stop(): void {
    const process = this.#process;
    if (process?.member == null || process.paused || process.isLeaving) {
      this.crash("kill");
      return;
    }
    this.#parts.world.log(this.name, () => "stops");
    const { member } = process;
    const shutDown = async (): Promise<void> => {
      await member.prepareShutdown();
      if (!process.alive) return;
      process.isStopping = true;
      await member.stop();
      if (process.alive) this.#gone();
    };
    process.isLeaving = true;
    this.run(process, () => void shutDown().catch((error: unknown) => this.#failed(process, "stop", error)));
  }

  pause(): void {
    if (this.#process === null || this.#process.paused) return;
    this.#parts.world.log(this.name, () => "is paused");
    this.#process.paused = true;
    this.#process.pausedAtUs = this.#parts.world.scheduler.nowUs;
  }

  /** Resumes a paused process. Its deferred callbacks run in random order. */
  resume(): void {
    const process = this.#process;
    if (process === null || !process.paused) return;
    const waiting = process.deferred.splice(0);
    this.#parts.world.log(this.name, () => `resumes with ${waiting.length} deferred callbacks`);
    process.paused = false;
    const { scheduler, scenario } = this.#parts.world;
    process.resumedAtUs = scheduler.nowUs;
    this.#skippedUs += Math.max(
      0,
      scheduler.nowUs - process.pausedAtUs - PAUSE_HEARTBEATS * scenario.heartbeatMs * 1000,
    );
    for (let last = waiting.length - 1; last > 0; last--) {
      const other = this.#rng.below(last + 1);
      [waiting[last], waiting[other]] = [waiting[other] as () => void, waiting[last] as () => void];
    }
    for (const action of waiting) this.#parts.world.scheduler.after(1, () => this.run(process, action));
  }

  #changes(step: () => void): void {
    this.#touched = true;
    step();
  }

  #gone(how: "exit" | "power" = "exit"): void {
    const process = this.#process;
    if (process === null) return;
    process.alive = false;
    this.#process = null;
    for (const listener of process.onEnd) listener();
    this.#parts.network().closed(this.number, how);
  }

  /** The process exited with an error; the supervisor restarts it. */
  #exited(reason: string): void {
    this.#parts.world.log(this.name, () => `exits: ${reason}`);
    this.#gone();
    this.#parts.world.scheduler.after(100_000 + this.#rng.exponential(RESTART_MEAN_US), () => this.start());
  }

  /** The member has learnt that it was removed, and exits for good. */
  #removed(): void {
    const { safety, world } = this.#parts;
    world.check(!safety.isMember(memberId(this.number)), "members disagree", () => {
      return `${this.name} exited as removed, but is still a member`;
    });
    world.count("members that knew they were removed");
    world.log(this.name, () => "exits: removed from the cluster");
    this.retire();
  }

  #failed(process: Process, to: "start" | "stop", error: unknown): void {
    if (!process.alive) return;
    const text = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
    if (isDiskError(error)) this.#exited(text);
    else this.#parts.world.fail(to === "start" ? "restart" : "assertion", `${this.name} failed to ${to}: ${text}`);
  }

  async #open(process: Process): Promise<void> {
    const { world, safety, hooks } = this.#parts;
    const run = (action: () => void): void => this.run(process, action);
    const identity: Identity = { cluster: CLUSTER, member: memberId(this.number) };
    const real = this.disk.forProcess(run);
    const disk = hooks.disk?.(real) ?? real;
    const clock = this.clock.forProcess(run);
    const initialMembers = this.#initialCluster ?? [];
    const opened = await openStorage({
      disk,
      identity,
      bootstrap: this.number < world.scenario.members ? bootstrapStateOf(initialMembers) : null,
      clock,
      openBackend: async (name) => {
        const backend = await openMemoryBackend(disk, name);
        const { visibleMs } = world.scenario.disk;
        return visibleMs === undefined
          ? backend
          : withLateCommits(backend, clock, () =>
              Math.min(this.#rng.exponential(visibleMs) * this.disk.slowness, VISIBLE_MAX_MS),
            );
      },
      failed: (error) => process.member?.fail(error),
      segmentMaxBytes: world.scenario.disk.segmentMaxBytes,
      preallocateBytes: PREALLOCATE_BYTES,
      commitMs: world.scenario.logCompaction.commitMs,
      ...(world.scenario.disk.commitOperations !== undefined && {
        maxOperations: world.scenario.disk.commitOperations,
      }),
      ...(world.scenario.slices !== null && { maxBytes: world.scenario.slices.knobs.bufferBytes }),
    });
    const startNumber = await takeStartNumber(disk, this.clock.wallMs());
    if (opened.repaired !== null) {
      world.count("torn ends repaired");
      world.log(this.name, () => `truncates the torn tail of its WAL: ${opened.repaired?.droppedBytes} bytes`);
    }
    if (opened.existed) world.count("restarts");
    const healthy = this.#options(process, {
      identity,
      initialMembers,
      clock,
      startNumber,
      storage: this.#storage(opened, (occasion) => this.#tryPowerCut(occasion, identity, clock)),
    });
    const options = this.logCompactions.applyTo(hooks.member?.(healthy) ?? healthy);
    process.storage = opened;
    const hadUnsynced = safety.hasUnsynced(this.number);
    safety.restarted(this.number, options.storage);
    if (hadUnsynced) this.#tryPowerCut("recovery", identity, clock);
    safety.storeRecovered(this.number, opened.buffer, opened.buffer.durableBase?.index ?? 0);
    for (const observer of this.#parts.observers) observer.started?.(this);
    this.#serve(process, options);
  }

  #serve(process: Process, options: MemberOptions): void {
    const { world, hooks } = this.#parts;
    const member = new SlowReadingMember(options, world, this.#rng);
    const requests = new KvService(member, null);
    process.member = member;
    const { clock, electionMs, learnersMax = Number.POSITIVE_INFINITY } = options;
    process.api = {
      kv: hooks.requests?.(requests, member) ?? requests,
      leases: new LeaseService(hooks.lessor?.(member) ?? member, {
        clock,
        electionMs,
        checkpointSeconds: world.scenario.leases?.checkpointSeconds ?? 300,
        checkQuota: () => null,
      }),
      maintenance: requests,
      cluster: new ClusterService({ member, clock, connectedSince: () => null, isStrict: false, learnersMax }),
    };
    const retention = world.scenario.history?.retention ?? null;
    if (retention !== null) new AutoCompaction({ member, requests, clock, trace: this.#trace(), retention });
    member.start();
    void member.serving.then(() => world.log(this.name, () => "is serving"));
  }

  #options(
    process: Process,
    own: Pick<MemberOptions, "identity" | "initialMembers" | "clock" | "startNumber" | "storage">,
  ): MemberOptions {
    const { world } = this.#parts;
    const { scenario } = world;
    return {
      ...own,
      name: this.name,
      clientUrls: [`http://${this.name}:2379`],
      heartbeatMs: scenario.heartbeatMs,
      electionMs: scenario.electionMs,
      requestMaxBytes: REQUEST_MAX_BYTES,
      transport: this.tap.wrap(this.#parts.network().transportFor({ ...own, process, trace: this.#trace() })),
      trace: this.#trace(),
      prng: this.#rng.fork(),
      raftLimits: scenario.limits,
      ...(scenario.learnersMax !== undefined && { learnersMax: scenario.learnersMax }),
      ...(scenario.load.progressMs !== undefined && { watchProgressMs: scenario.load.progressMs }),
      ...(scenario.slices !== null && { knobs: scenario.slices.knobs }),
      soon: (turn) => this.#soon(process, turn),
      removed: () => this.#removed(),
      failed: (error) => {
        if (!isDiskError(error)) {
          world.fail("assertion", `${this.name}: the WAL failed: ${error.message}`);
          return;
        }
        // After a failed sync the disk's content is unknown, which a power cut models.
        if (error.message.startsWith("EIO")) this.disk.powerCut();
        this.#exited(error.message);
      },
    };
  }

  /** Schedules an event loop turn. Between an entry's slices, turns take longer, and the machine may crash instead. */
  #soon(process: Process, turn: () => void): void {
    const { world } = this.#parts;
    const { slices } = world.scenario;
    const plan = process.member?.isBetweenSlices === true ? slices : null;
    const share = plan !== null ? 1 : slices !== null && isBusy(process) ? BUSY_TURN_SHARE : 0;
    const delayUs =
      share === 0 ? this.#rng.below(TURN_US) : this.#rng.exponential(share * (slices?.pauseMs ?? 0) * 1000);
    const step = (): void => {
      const mayCrash = plan !== null && process.member?.isBetweenSlices && world.phase === "faults";
      if (mayCrash && this.#rng.float() < plan.crashProbability) this.#crashBetweenSlices();
      else {
        if (share > 0) this.betweenSlices?.();
        this.#changes(turn);
      }
    };
    if (plan !== null) world.count("turns between slices");
    world.scheduler.after(delayUs + 1, () => this.run(process, step));
  }

  #crashBetweenSlices(): void {
    this.#parts.world.count("crashes between slices");
    if (this.#rng.float() < 0.5) this.disk.powerCut();
    this.#exited("crashed between the slices of an entry");
  }

  /** Wraps the member's storage to report its writes, syncs and transitions. */
  #storage(storage: MemberStorage, tryPowerCut: (occasion: string) => void): MemberStorage {
    const { safety, world, observers } = this.#parts;
    const written = (batch: Batch): void => {
      const replaces = safety.written(this.number, batch);
      for (const observer of observers) observer.written?.(this, batch, replaces);
    };
    const synced = (done: AppendDone, snapshot: "made" | "received" | undefined): AppendDone => {
      return (error) => {
        if (error === null) {
          safety.synced(this.number);
          // These batches also create, rename or remove files. A new segment for a compaction can outlive all others.
          if (snapshot === "received") tryPowerCut("snapshot");
          else if (this.#hasNewSegment) tryPowerCut(snapshot === "made" ? "segment for a compaction" : "segment");
          this.#hasNewSegment = false;
        }
        world.attempt(this.name, () => this.#changes(() => done(error)));
      };
    };
    return storageWith(storage, {
      append: (batch, done) => {
        written({ snapshot: null, ...batch });
        storage.append(batch, synced(done, batch.snapshot?.kind));
      },
      compact: (before, done) => {
        const base = storage.compact(before, synced(done, "made"));
        if (base === null) return null;
        this.logCompactions.count(world, this.#circumstances());
        written({ snapshot: { kind: "made", base }, hardState: null, entries: [] });
        return base;
      },
      copyStore: () => {
        world.reach("snapshot copy", this.number);
        return storage.copyStore();
      },
      install: async (record) => {
        world.reach("snapshot installation", this.number);
        safety.installing(this.number, record.base);
        world.log(this.name, () => `installs a snapshot of entry ${record.base.index}`);
        await storage.install(record);
        world.count("snapshots installed");
      },
    });
  }

  #tryPowerCut(occasion: string, identity: Identity, clock: MemberOptions["clock"]): void {
    if (this.#tried.has(occasion)) return;
    this.#tried.add(occasion);
    const { number, name, disk } = this;
    checkPowerCut(this.#parts.world, this.#parts.safety, { number, name, identity, clock, disk: disk.syncedCopy() });
  }

  /** The conditions under which a log compaction is counted separately for coverage. */
  #circumstances(): Readonly<Record<string, boolean>> {
    const { safety, network } = this.#parts;
    const member = this.#process?.member;
    return {
      "on a leader": member?.status.role === "leader",
      "beside a snapshot on its way": network().isStreaming(this.number),
      "during a change of the membership":
        member != null && textOf(member.configuration) !== textOf(safety.configuration),
      "before it serves": member?.isServing !== true,
    };
  }

  #trace(): Trace {
    const { world } = this.#parts;
    const write = (message: string, fields: object = {}): void => {
      if (message === "raft state changed" && "role" in fields) world.count(`became ${String(fields.role)}`);
      if (message === "completed auto periodic compaction") world.count("compactions of the cluster's own");
      world.log(this.name, () => `log: ${message} ${JSON.stringify(fields)}`);
    };
    return { debug: () => {}, info: write, warn: write, error: write };
  }
}

/** Whether the member has work that takes many turns. If turns took no time, nothing could happen between them. */
function isBusy({ member, storage }: Process): boolean {
  if (member === null || storage === null) return false;
  const { backlog, watches } = member;
  return !member.isServing || backlog.length > 0 || watches.behindCount > 0 || !isCompactionFinished(storage.buffer);
}

function textOf({ voters, learners }: Configuration): string {
  return `${voters.join()} ${learners.join()}`;
}

function initialMembersOf(count: number): readonly ClusterMember[] {
  return Array.from({ length: count }, (_, i) => initialMember(memberId(i), [`http://${machineName(i)}:2380`]));
}
