/** Injects a scenario's faults. Each starts at its planned time, and is undone at its end, a respite or healing. */
import { unreachable } from "../../base/assert.ts";
import type { Prng } from "../../base/prng.ts";
import type { EtcdError } from "../../etcd/errors.ts";
import type { PlannedFault, SimFault, StrikeFault, Target } from "../model.ts";
import { Recovery, type RecoveryParts } from "../recovery.ts";
import { ActiveAim } from "./aim.ts";
import type { Machine } from "./machine.ts";
import type { Network } from "./network.ts";
import { type Cast, machineName, memberId, type Undo, type World } from "./world.ts";

type Kind<Name extends SimFault["kind"]> = Extract<SimFault, { readonly kind: Name }>;

/** Injects a fault, and returns the function that undoes it. */
type Injection = () => Undo;

export interface FaultParts extends RecoveryParts {
  readonly machines: readonly Machine[];
  readonly network: Network;
}

/** While a fault compacts the log, the store commits this often: the log keeps what the store has not made durable. */
const COMMIT_US = 100_000;

export class Faults {
  readonly #parts: FaultParts;
  readonly #world: World;
  readonly #machines: readonly Machine[];
  readonly #network: Network;
  readonly #rng: Prng;
  /** The faults that have not begun, in the order of their times. */
  readonly #planned: PlannedFault[];
  /** How much longer than planned the respites have taken so far. */
  #delayUs = 0;
  readonly #active = new Set<Undo>();
  readonly #counts = new Map<string, number>();
  #recovery: Recovery | null = null;
  #healed = false;

  constructor(parts: FaultParts) {
    this.#parts = parts;
    this.#world = parts.world;
    this.#machines = parts.machines;
    this.#network = parts.network;
    this.#rng = parts.world.rng("targets");
    this.#planned = parts.world.scenario.faults.toSorted((a, b) => a.atMs - b.atMs);
    this.#scheduleNext();
  }

  /** Number of injected faults of each kind. */
  get counts(): Readonly<Record<string, number>> {
    return Object.fromEntries([...this.#counts].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  /** Ends all faults for good. The world's phase is "healed" once the cluster has recovered. */
  heal(): void {
    this.#healed = true;
    this.#world.log("faults", () => "healing: all faults end");
    this.#recover(null, () => {
      this.#world.phase = "healed";
    });
  }

  /** Ends the active faults, restarts stopped machines, makes the network reliable and waits for the recovery. */
  #recover(isolated: Machine | null, done: () => void): void {
    this.#recovery?.cancel();
    this.#world.phase = "recovery";
    for (const undo of [...this.#active]) undo();
    this.#network.calm();
    for (const machine of this.#machines) machine.start();
    const absence = isolated && { machine: isolated, end: this.#isolate(isolated, "both", false) };
    this.#recovery = new Recovery(this.#parts, absence, () => {
      this.#world.log("faults", () => "the cluster has recovered");
      done();
    });
  }

  #scheduleNext(): void {
    const planned = this.#planned.shift();
    if (planned === undefined) return;
    const { scheduler } = this.#world;
    scheduler.after(Math.max(0, planned.atMs * 1000 + this.#delayUs - scheduler.nowUs), () => {
      if (this.#healed) return;
      const { fault } = planned;
      if (fault.kind === "respite") this.#respite(planned, fault);
      else {
        this.#begin(planned, fault);
        this.#scheduleNext();
      }
    });
  }

  #respite({ number, durationMs }: PlannedFault, fault: Kind<"respite">): void {
    const world = this.#world;
    const startUs = world.scheduler.nowUs;
    const isolated = fault.isolated === null ? null : this.#find(fault.isolated, null);
    this.#count(fault);
    world.log("faults", () => `#${number}: ${describe(fault, () => isolated?.name ?? "no member")}`);
    this.#recover(isolated, () => {
      this.#delayUs += Math.max(0, world.scheduler.nowUs - startUs - durationMs * 1000);
      world.phase = "faults";
      this.#network.resume();
      this.#scheduleNext();
    });
  }

  #begin({ number, durationMs }: PlannedFault, fault: Exclude<SimFault, Kind<"respite">>): void {
    const label = `#${number} for ${durationMs} ms`;
    const revert = fault.kind === "aim" ? this.#aim(number, label, fault) : this.#strike(label, fault, null);
    if (revert === null) return;
    const undo = (): void => {
      if (!this.#active.delete(undo)) return;
      this.#world.log("faults", () => `#${number} ends`);
      revert();
    };
    this.#active.add(undo);
    this.#world.scheduler.after(durationMs * 1000, undo);
  }

  #aim(number: number, label: string, fault: Kind<"aim">): Undo {
    this.#count(fault);
    this.#world.log("faults", () => `${label}: ${describe(fault, targetName)}`);
    const aim = new ActiveAim(this.#world, fault, this.#world.rng(`aim ${number}`), (strike, cast) => {
      const undo = this.#strike(`#${number} strikes`, strike, cast);
      if (undo === null || undo === NOTHING_TO_UNDO) return undo;
      return () => {
        this.#world.log("faults", () => `#${number} ends its strike at ${machineName(cast.subject)}`);
        undo();
      };
    });
    return () => aim.end();
  }

  /** Returns null if the fault has no valid target. */
  #strike(label: string, fault: StrikeFault, cast: Cast | null): Undo | null {
    const machine = "target" in fault ? this.#find(fault.target, cast) : null;
    const inject = "target" in fault ? machine && this.#injectionInto(machine, fault) : this.#injection(fault, cast);
    if (inject === null) return null;
    this.#count(fault);
    const nameOf = (target: Target): string =>
      `${machine?.name}${typeof target === "number" ? "" : `, ${targetName(target)}`}`;
    this.#world.log("faults", () => `${label}: ${describe(fault, nameOf)}`);
    return inject();
  }

  #count(fault: SimFault): void {
    const isOfLeader = fault.kind === "isolate" && fault.target === "leader";
    const kind = fault.kind === "cut" ? `cut: ${fault.shape}` : isOfLeader ? "isolate-leader" : fault.kind;
    this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1);
  }

  #injection(fault: Exclude<StrikeFault, { readonly target: Target }>, cast: Cast | null): Injection | null {
    switch (fault.kind) {
      case "cut":
        return fault.links.length === 0 ? null : () => this.#cut(fault);
      case "membership":
        return this.#change(fault, cast);
      case "blackout":
        return () => this.#blackout();
      case "picky-loss":
        return () => this.#network.lose(fault.lost, fault.probability);
      case "storm":
        return () => {
          this.#network.storm(fault.dropProbability);
          return () => this.#network.storm(0);
        };
      default:
        return unreachable(fault);
    }
  }

  #injectionInto(machine: Machine, fault: Extract<StrikeFault, { readonly target: Target }>): Injection | null {
    const { disk, process } = machine;
    switch (fault.kind) {
      case "isolate":
        return this.#machines.length === 1 ? null : () => this.#isolate(machine, fault.direction, fault.holds);
      case "transfer":
        return this.#transfer(machine.number);
      case "burst":
        return once(() => this.#parts.clients.burst(machine, fault.of));
      case "replay":
        return process && once(() => machine.run(process, () => machine.tap.replay()));
      case "crash":
        return process === null ? null : () => crash(machine, fault.how);
      case "pause":
        return () => pause(machine);
      case "slow-disk":
        return () => {
          disk.slowness = fault.factor;
          return () => {
            disk.slowness = 1;
          };
        };
      case "full-disk":
        return () => {
          disk.full = true;
          return () => {
            disk.full = false;
          };
        };
      case "failed-sync":
        return () => {
          disk.failsSync = true;
          return () => {
            disk.failsSync = false;
          };
        };
      case "wall-jump":
        return once(() => machine.clock.jump(fault.byMs));
      case "compact-log":
        return () => this.#compactLog(machine, fault.catchUpEntries);
      default:
        return unreachable(fault);
    }
  }

  #cut({ links, holds, flapMs }: Kind<"cut">): Undo {
    let cut = false;
    let over = false;
    const set = (wanted: boolean): void => {
      if (cut === wanted) return;
      cut = wanted;
      for (const [from, to] of links) {
        if (wanted) this.#network.block(from, to, holds);
        else this.#network.unblock(from, to, holds);
      }
    };
    const flap = (): void => {
      if (over) return;
      set(!cut);
      if (flapMs > 0) this.#world.scheduler.after(flapMs * 1000, flap);
    };
    flap();
    return () => {
      over = true;
      set(false);
    };
  }

  #compactLog(machine: Machine, catchUpEntries: number): Undo {
    const release = machine.logCompactions.force(catchUpEntries);
    const commit = (): void => {
      const { process } = machine;
      if (process !== null) machine.run(process, () => machine.isServing && void machine.storage?.buffer.commit());
      next = this.#world.scheduler.after(COMMIT_US, commit);
    };
    let next = this.#world.scheduler.after(COMMIT_US, commit);
    return () => {
      next.action = null;
      release();
    };
  }

  #isolate({ number }: Machine, direction: "both" | "in" | "out", holds: boolean): Undo {
    const peers = this.#machines.map((other) => other.number).filter((other) => other !== number);
    const out = peers.map((other) => [number, other] as const);
    const back = peers.map((other) => [other, number] as const);
    const links = direction === "both" ? [...out, ...back] : direction === "out" ? out : back;
    return this.#cut({ kind: "cut", shape: "symmetric", links, flapMs: 0, holds });
  }

  #change({ change, leader, via }: Kind<"membership">, cast: Cast | null): Injection | null {
    const recipient = via === undefined ? null : this.#find(via, cast);
    const begin = this.#parts.operator.begin(change, leader ? this.#leader() : null, recipient ?? undefined);
    return begin && once(begin);
  }

  #transfer(target: number): Injection | null {
    const leader = this.#leader();
    const process = leader?.process;
    const member = leader?.member;
    if (leader === null || process == null || member == null || leader.number === target) return null;
    const ended = (error: EtcdError | null): void => {
      this.#world.count(error === null ? "transfers done" : "transfers failed");
      this.#world.log("faults", () => `transfer to ${machineName(target)}: ${error?.message ?? "done"}`);
    };
    return once(() =>
      leader.run(process, () => {
        this.#world.reach("leadership transfer", leader.number, target);
        void member.moveLeader(memberId(target)).then(ended);
      }),
    );
  }

  #blackout(): Undo {
    for (const machine of this.#machines) if (machine.process !== null) machine.crash("power");
    return () => {
      for (const machine of this.#machines) machine.start();
    };
  }

  #find(target: Target, cast: Cast | null): Machine | null {
    if (target === "leader") return this.#leader();
    if (target === "last voter") return this.#parts.operator.voters.at(-1) ?? null;
    if (target !== "follower")
      return this.#machines[typeof target === "number" ? target : (cast?.[target] ?? -1)] ?? null;
    const leader = this.#leader();
    const followers = this.#parts.operator.members.filter((machine) => machine !== leader);
    return followers.length === 0 ? leader : this.#rng.pick(followers);
  }

  #leader(): Machine | null {
    let leader: Machine | null = null;
    let newest = -1;
    for (const machine of this.#machines) {
      const status = machine.member?.status;
      if (status === undefined || status.role !== "leader" || status.term <= newest) continue;
      leader = machine;
      newest = status.term;
    }
    return leader;
  }
}

const NOTHING_TO_UNDO: Undo = () => {};

function once(action: () => void): Injection {
  return () => {
    action();
    return NOTHING_TO_UNDO;
  };
}

function pause(machine: Machine): Undo {
  machine.pause();
  return () => machine.resume();
}

function crash(machine: Machine, how: Kind<"crash">["how"]): Undo {
  const { disk } = machine;
  let over = false;
  if (how === "stop") machine.stop();
  else if (how !== "mid-sync") machine.crash(how);
  else {
    disk.duringSync = () => {
      if (!over) machine.crash("power");
    };
  }
  return () => {
    over = true;
    disk.duringSync = null;
    machine.start();
  };
}

function describe(fault: SimFault, nameOf: (target: Target) => string): string {
  switch (fault.kind) {
    case "cut": {
      const links = fault.links.map(([from, to]) => `${machineName(from)}>${machineName(to)}`).join(" ");
      const flaps = fault.flapMs > 0 ? `, on and off every ${fault.flapMs} ms` : "";
      return `partition (${fault.shape}) ${links}${flaps}${fault.holds ? ", messages delayed" : ""}`;
    }
    case "membership":
      return `${fault.change}${fault.leader ? " (the leader)" : ""}`;
    case "transfer":
      return `transfer leadership to ${nameOf(fault.target)}`;
    case "aim":
      return `at the transition "${fault.at}": ${fault.strikes.map((strike) => describe(strike, nameOf)).join("; ")}`;
    case "respite":
      return `respite: all faults end${fault.isolated === null ? "" : `, but ${nameOf(fault.isolated)} is isolated`}`;
    case "burst":
      return `send a burst (${fault.of}) to ${nameOf(fault.target)}`;
    case "replay":
      return `deliver old messages again to ${nameOf(fault.target)}`;
    case "isolate":
      return `isolate ${nameOf(fault.target)} (${fault.direction})${fault.holds ? ", messages delayed" : ""}`;
    case "crash":
      return `crash ${nameOf(fault.target)} (${fault.how})`;
    case "blackout":
      return fault.kind;
    case "pause":
    case "full-disk":
    case "failed-sync":
      return `${fault.kind} ${nameOf(fault.target)}`;
    case "slow-disk":
      return `slow-disk ${nameOf(fault.target)} (${fault.factor}x)`;
    case "wall-jump":
      return `wall-jump ${nameOf(fault.target)} ${fault.byMs === null ? "back to process start" : `by ${fault.byMs} ms`}`;
    case "picky-loss":
      return `drop ${fault.lost} messages with probability ${fault.probability}`;
    case "storm":
      return `drop packets with probability ${fault.dropProbability}`;
    case "compact-log":
      return `compact the log of ${nameOf(fault.target)}, keeping ${fault.catchUpEntries} entries`;
  }
}

function targetName(target: Target): string {
  return typeof target === "number" ? machineName(target) : `${target === "follower" ? "a" : "the"} ${target}`;
}
