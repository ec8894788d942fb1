import type { Prng } from "../../base/prng.ts";
import type { ToxiproxyClient } from "../../toxiproxy/client.ts";
import type { Builds, OwnCluster } from "../cluster/cluster.ts";
import type { DiskNeeds } from "../cluster/disk-faults.ts";
import type { Ability } from "../model/capabilities.ts";
import type { FaultFigure } from "../model/events.ts";
import type { SaidHashes } from "../model/hashes.ts";
import type { PlannedFault } from "../model/plan.ts";
import type { FaultWords } from "../plan/faults.ts";
import type { FlagNumbers } from "./members/requirements.ts";
import type { RoundTrips } from "./network/round-trips.ts";

/** A trouble that a plan can ask for: one file in kinds/, and one line in the catalogue. */
export interface FaultKind<Settings = unknown> extends FaultWords<Settings> {
  /** A plan whose target lacks one is refused before the run. */
  readonly needs: readonly Ability[];
  /** It compacts the history, which nothing in the run's records says. */
  readonly compacts?: true;
  /** Targets, as the plan writes them, whose programs it starts members with: they are found, or built, before the run. */
  programs?(settings: Settings): readonly string[];
  /**
   * Flags that members need from their start. Where two faults ask for the same one, the smaller number counts. `settings` may lack what can be drawn: these must not decide.
   */
  memberFlags?(settings: Partial<Settings>): FlagNumbers;
  /** What members' disks have to be from their start on; `settings` as above. */
  diskNeeds?(settings: Partial<Settings>): DiskNeeds;
  /** How many members beyond the plan's it may add; `settings` as above. */
  spares?(settings: Partial<Settings>): number;
  /** Asked before the run, with what members run and what `programs` are: why it cannot be done with these; null when it can. */
  refuse?(settings: Settings, builds: Builds): string | null;
  /** Once. Rejects when it could not be done; what was registered to be undone is undone all the same. */
  inject(settings: Settings, context: FaultContext): Promise<Effect>;
}

export interface FaultContext {
  /** Of this fault, unique in the run. */
  readonly name: string;
  /** How long it is to last. */
  readonly durationMs: number;
  /** The run is over before its time: nothing more is owed but to undo. */
  readonly interrupted: AbortSignal;
  readonly cluster: OwnCluster;
  /** The proxies between the members and before their clients. */
  readonly toxiproxy: ToxiproxyClient;
  /** This fault's own. */
  readonly chance: Prng;
  /**
   * Called before each step with how to take it back. That may be asked for more than once, also when the step failed half way; what
   * was registered last is taken back first.
   */
  undo(step: () => Promise<void>): void;
  /** Of what it did: written down together once it is over. One of the same name takes the place of the one before. */
  figure(figure: FaultFigure): void;
  /**
   * Sends one put more than the load has, with a large value, which is recorded as all others. False: not now, for no load runs or it
   * waits for the answers to others.
   */
  putLarge(): boolean;
  /** Injects another fault and heals it when its time, or this one's, is over; resolves when writes go on. */
  also(fault: Pick<PlannedFault, "name" | "fault" | "durationMs">, ended: AbortSignal): Promise<void>;
  /** A line for people among the run's events. */
  say(text: string): void;
  /** The member exited rather than serve data that this fault damaged; `reason` is its crash signature. */
  refused(member: string, reason: string | null): void;
  /** Members were seen to hold different data: what each of them said, and the same for people. The check of hashes judges it. */
  differ(members: SaidHashes, text: string): void;
  /** Writes down how long answers take, as the run's events keep it. */
  measured(when: "before" | "during" | "after", roundTripsNs: RoundTrips): void;
}

/** What an injected fault did. */
export interface Effect {
  readonly members: readonly string[];
  /** One line for people. */
  readonly description: string;
  /**
   * Looks whether it took effect: null when that is proven, otherwise what was seen instead. The signal says that its time is over, and
   * with it the look. Absent: `lasted` or `goOn` sees to it. A promise that the store may break proves nothing.
   */
  prove?(ended: AbortSignal): Promise<string | null>;
  /**
   * What it does step by step while it lasts. The signal says that its time is over; nothing is undone before this has resolved. Rejects
   * when a step did not do what it should.
   */
  goOn?(ended: AbortSignal): Promise<void>;
  /**
   * Asked when its time is over, of those who know at once: the system, the proxies. Null when it took effect and was there until then,
   * otherwise what was the matter: that decides where `prove` has not come to an end. Undefined: they do not say.
   */
  lasted?(): Promise<string | null | undefined>;
  /** Called once everything has been undone, to see that things are as before. */
  healed?(): Promise<void>;
}
