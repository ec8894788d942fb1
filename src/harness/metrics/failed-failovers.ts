/** Finds the faults whose outage only the heal ended, although a majority was connected and could have taken over. */
import { getOrAdd } from "../../base/get-or-add.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import { explainsNothing } from "../model/consequence.ts";
import type { RunEvent } from "../model/events.ts";
import { CAMPAIGN_ELECTIONS } from "../model/failover.ts";
import type { OperationClass } from "../model/operations.ts";
import type { OutageSubject } from "../model/request-outages.ts";
import { HEALING_NS } from "../model/sides.ts";
import type { Span } from "./intervals.ts";
import type { Obstacles } from "./obstacles.ts";
import type { MeasuredRequest } from "./tally.ts";

/** Timers are late, and a fault that is planned for exactly two election timeouts must not count as a longer one. */
const LATENESS_NS = 50e6;

/** One occurrence of a fault that takes members or links away, from when it was in place until its heal began. */
interface Occurrence extends Span {
  readonly fault: string;
  /** The fault of the plan. The faults of a nemesis are all occurrences of it. */
  readonly planned: string;
  readonly injectedNs: number;
}

/** What the requests of one class did during an occurrence. */
interface Service {
  /** The end of the last success. */
  servedNs: number;
  /** The last time at which a request to a member of the majority had failed or was waiting. */
  triedNs: number;
}

export class FailedFailovers {
  #parts: readonly Obstacles[] = [];
  #occurrences: readonly Occurrence[] = [];
  /** For each occurrence, those that were active once it had been injected. */
  #active: readonly (readonly Occurrence[])[] = [];
  /** By the time of the occurrence's injection. */
  readonly #services = new Map<number, Map<OperationClass, Service>>();

  /** Sets the events so far, and the parts into which their faults divide the run. */
  cover(events: readonly RunEvent[], parts: readonly Obstacles[]): void {
    this.#parts = parts;
    this.#occurrences = occurrencesIn(events);
    let active: readonly Occurrence[] = [];
    this.#active = this.#occurrences.map((occurrence) => {
      active = [...active.filter(({ endNs }) => endNs > occurrence.injectedNs), occurrence];
      return active;
    });
  }

  /** Takes a request of a measured phase. */
  add(request: MeasuredRequest): void {
    const next = partitionPoint(this.#occurrences, ({ injectedNs }) => injectedNs <= request.startNs);
    for (const occurrence of this.#active[next - 1] ?? []) this.#addTo(occurrence, request);
    for (let i = next; i < this.#occurrences.length; i++) {
      const occurrence = this.#occurrences[i] as Occurrence;
      if (occurrence.injectedNs > request.endNs) break;
      this.#addTo(occurrence, request);
    }
  }

  /**
   * By fault, the subjects that a majority failed to serve until the heal, in every occurrence. One failover shows that
   * the store can do it, and that the heal has otherwise only cut a split vote short.
   */
  subjectsByFault(electionTimeoutNs: number): ReadonlyMap<string, readonly OutageSubject[]> {
    const campaignNs = CAMPAIGN_ELECTIONS * electionTimeoutNs + LATENESS_NS;
    const loaded = this.#occurrences.filter(({ injectedNs }) => this.#services.has(injectedNs));
    const classes = new Set([...this.#services.values()].flatMap((ofClasses) => [...ofClasses.keys()]));
    const entries = [...Map.groupBy(loaded, ({ planned }) => planned).values()].flatMap((all) => {
      const subjects = [...classes, "requests" as const].filter((subject) => {
        const sent = all.filter((one) => this.#servicesIn(one, subject).length > 0);
        return sent.length > 0 && sent.every((one) => this.#hasFailed(one, subject, campaignNs));
      });
      return all.map(({ fault }) => [fault, subjects] as const);
    });
    return new Map(entries);
  }

  #addTo(occurrence: Occurrence, { name, member, outcome, startNs, endNs }: MeasuredRequest): void {
    if (occurrence.endNs <= startNs) return;
    const ofClasses = getOrAdd(this.#services, occurrence.injectedNs, () => new Map<OperationClass, Service>());
    const service = getOrAdd(ofClasses, name, () => ({ servedNs: -Infinity, triedNs: -Infinity }));
    const atNs = Math.min(endNs, occurrence.endNs - 1);
    if (outcome === "ok" && endNs < occurrence.endNs) service.servedNs = Math.max(service.servedNs, endNs);
    else if (this.#reaches(member, atNs)) service.triedNs = Math.max(service.triedNs, atNs);
  }

  #hasFailed(occurrence: Occurrence, subject: OutageSubject, campaignNs: number): boolean {
    const services = this.#servicesIn(occurrence, subject);
    const before = this.#parts.slice(this.#indexAt(occurrence.startNs), this.#indexAt(occurrence.endNs - 1) + 1);
    const connectedNs = before.findLast(({ majority }) => majority.length === 0)?.endNs ?? -Infinity;
    const sinceNs = Math.max(occurrence.startNs, connectedNs, ...services.map(({ servedNs }) => servedNs));
    return services.some(({ triedNs }) => triedNs > sinceNs + campaignNs);
  }

  #servicesIn({ injectedNs }: Occurrence, subject: OutageSubject): readonly Service[] {
    const all = [...(this.#services.get(injectedNs) ?? [])];
    return all.flatMap(([name, service]) => (subject === "requests" || subject === name ? service : []));
  }

  #reaches(member: string, atNs: number): boolean {
    const part = this.#parts[this.#indexAt(atNs)];
    return part?.majority.includes(member) === true && !part.unreachable.includes(member);
  }

  #indexAt(atNs: number): number {
    return partitionPoint(this.#parts, ({ endNs }) => endNs <= atNs);
  }
}

/** Sorted by the time of injection. An occurrence that has not healed never ends. */
function occurrencesIn(events: readonly RunEvent[]): readonly Occurrence[] {
  const active = new Map<string, { -readonly [Key in keyof Occurrence]: Occurrence[Key] }>();
  // A nemesis does nothing itself, and names its faults after itself.
  const nemeses = new Set<string>();
  const all: Occurrence[] = [];
  for (const event of events) {
    if (event.kind === "fault-healed") {
      const occurrence = active.get(event.fault);
      if (occurrence !== undefined) occurrence.endNs = event.sinceNs ?? event.atNs - HEALING_NS;
      active.delete(event.fault);
      nemeses.delete(event.fault);
    }
    if (event.kind !== "fault-injected") continue;
    const { fault, atNs, placedNs = atNs, onlyDelays, consequence } = event;
    if (consequence === undefined || onlyDelays) continue;
    if (explainsNothing(consequence)) nemeses.add(fault);
    if ((consequence.members ?? consequence.impaired ?? consequence.links) === undefined) continue;
    const planned = [...nemeses].find((outer) => fault.startsWith(`${outer}-`)) ?? fault;
    const occurrence = { fault, planned, injectedNs: atNs, startNs: placedNs, endNs: Infinity };
    active.set(fault, occurrence);
    all.push(occurrence);
  }
  return all;
}
