/** All clients of one simulation, and the bursts with which they act at a given member and moment. */
import type { Prng } from "../../base/prng.ts";
import { LeaseGuarantees } from "../checkers/lease-guarantees.ts";
import type { QuorumContact } from "../checkers/quorum-contact.ts";
import type { RaftSafety } from "../checkers/raft-safety.ts";
import type { ReferenceModel } from "../checkers/reference-model.ts";
import { ResponseChecker } from "../checkers/responses.ts";
import type { Burst, OperationKind } from "../model.ts";
import type { Machine } from "../world/machine.ts";
import type { World } from "../world/world.ts";
import { Calls } from "./calls.ts";
import { HistoricalReaders } from "./historical-readers.ts";
import { Inspector } from "./inspector.ts";
import { KeyClients } from "./key-clients.ts";
import { LeaseHolders } from "./lease-holders.ts";
import type { Operator } from "./operator.ts";
import { Probes } from "./probes.ts";
import { RangeClients } from "./range-clients.ts";
import { RequestTracker } from "./requests.ts";
import { Watcher } from "./watcher.ts";

export interface ClientParts {
  readonly world: World;
  readonly machines: readonly Machine[];
  readonly operator: Operator;
  readonly safety: RaftSafety;
  readonly model: ReferenceModel;
  readonly quorum: QuorumContact;
}

const BURSTS: Readonly<Record<Burst, readonly OperationKind[]>> = {
  writes: ["put", "put", "put"],
  reads: ["linearizable", "linearizable", "linearizable"],
  "short lease": [],
  changes: ["put", "delete"],
  mixed: ["linearizable", "put", "serializable", "linearizable"],
};
const ADMINISTRATIVE_CHANGES = 2;
/** A compaction follows the writes of its burst by this long, so that they have mostly been applied. */
const COMPACTION_AFTER_MS = 150;

export class Clients {
  readonly calls: Calls;
  readonly tracker: RequestTracker;
  readonly checker: ResponseChecker;
  readonly probes: Probes;
  readonly guarantees: LeaseGuarantees;
  readonly keys: KeyClients;
  readonly leases: LeaseHolders | null;
  readonly watchers: readonly Watcher[];
  readonly #history: HistoricalReaders | null;
  readonly #ranges: RangeClients | null;
  readonly #inspector: Inspector;
  readonly #world: World;
  readonly #operator: Operator;
  readonly #rng: Prng;

  constructor({ world, machines, operator, safety, model, quorum }: ClientParts) {
    const { scenario } = world;
    this.#world = world;
    this.#operator = operator;
    this.#rng = world.rng("bursts");
    this.calls = new Calls(world, machines, quorum);
    this.tracker = new RequestTracker(world, this.calls);
    this.checker = new ResponseChecker(world, safety, model);
    this.probes = new Probes(world, safety, this.tracker, this.checker);
    this.guarantees = new LeaseGuarantees(world, safety);
    model.leases.listen(this.guarantees);
    this.keys = new KeyClients(world, operator, this.tracker, this.checker);
    const { probes, checker, guarantees } = this;
    const parts = { world, operator, probes, checker, safety, model, guarantees };
    this.leases = scenario.leases && new LeaseHolders(parts, scenario.leases);
    this.#history = scenario.history && new HistoricalReaders(parts, scenario.history);
    this.#inspector = new Inspector(parts);
    this.#ranges = scenario.slices && new RangeClients(parts, scenario.slices, machines);
    const watcherRng = world.rng("watchers");
    const elsewhere = (): Machine => watcherRng.pick(operator.members);
    this.watchers = operator.members.flatMap((machine) =>
      Array.from({ length: scenario.load.watchersPerMember }, (_, i) => {
        const number = machine.number * scenario.load.watchersPerMember + i;
        return new Watcher(number, machine, elsewhere, world, model);
      }),
    );
    for (const machine of machines) machine.betweenSlices = () => this.#betweenSlices(machine);
  }

  /** A member reads its open streams also while it accepts no other request, so they see its intermediate states. */
  #betweenSlices(machine: Machine): void {
    const { phase, scenario } = this.#world;
    if (phase !== "faults" || scenario.slices === null) return;
    for (const watcher of this.watchers) {
      if (watcher.machine !== machine || this.#rng.float() >= scenario.slices.watchRequestProbability) continue;
      const isSent = watcher.request();
      if (isSent && !machine.isServing) this.#world.count("watch requests while a snapshot loads");
    }
  }

  /** Sends several requests to one machine: at once, or spread over about one step of its disk or of the network. */
  burst(machine: Machine, of: Burst): void {
    const { scheduler, scenario } = this.#world;
    const spreadMs = this.#rng.pick([0, scenario.disk.syncMs, scenario.network.delayMs]);
    const soon = (action: () => void, afterMs = 0): void =>
      void scheduler.after(afterMs * 1000 + this.#rng.exponential(spreadMs * 1000), () => {
        if (this.#world.phase === "faults") action();
      });
    for (const kind of BURSTS[of]) soon(() => this.keys.send(machine, kind));
    if (of === "short lease") soon(() => this.leases?.grantShort(machine));
    if (of === "mixed" || of === "changes") {
      soon(() => this.leases?.act(machine));
      soon(() => this.#ranges?.act(machine));
    }
    if (of === "changes") {
      for (let i = 0; i < ADMINISTRATIVE_CHANGES; i++) soon(() => this.#operator.administer(machine));
      if (this.#rng.float() < 0.8) soon(() => this.#history?.compactAll(machine), COMPACTION_AFTER_MS);
    }
    if (of !== "mixed") return;
    soon(() => this.#history?.act(machine));
    for (const watcher of this.watchers) if (watcher.machine === machine) soon(() => watcher.act());
    if (this.#rng.float() < 0.5) soon(() => this.#inspector.act(machine));
    if (this.#rng.float() < 0.3) soon(() => this.#operator.administer(machine));
  }
}
