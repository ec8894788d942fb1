/**
 * Checks the requests between members:
 *
 * - A request arrives unchanged and at most once, and never from a removed member.
 * - Its response is the one that the peer gave, and it ends by its timeout.
 * - On a steady link it gets the response that the peer gives in time.
 */
import type { MemberId } from "../../../base/ids.ts";
import { machineName, machineOf, nameOf } from "../../world/world.ts";
import { fingerprintOf } from "./fingerprint.ts";
import type { Parties, Party } from "./parties.ts";

type Answer = Promise<Uint8Array | null>;

interface Pending {
  readonly sender: Party;
  readonly to: number;
  /** Equal requests between the same machines cannot be told apart, so each gets credit for the others' responses. */
  readonly key: number;
  readonly startUs: number;
  readonly timeoutUs: number;
  readonly answers: Set<number>;
  /** Whether the peer had no response, or took long. */
  isExcused: boolean;
}

export class RequestChecker {
  readonly #parties: Parties;
  readonly #pending = new Set<Pending>();
  /** By key, the requests that were sent and have not arrived, and those that a peer is working on. */
  readonly #inTransit = new Map<number, number>();
  readonly #inProgress = new Map<number, number>();

  constructor(parties: Parties) {
    this.#parties = parties;
  }

  async send(sender: Party, peer: MemberId, request: Uint8Array, timeoutMs: number, send: () => Answer): Answer {
    const parties = this.#parties;
    const to = machineOf(peer);
    const key = fingerprintOf([sender.number, to, request]);
    const [startUs, timeoutUs] = [parties.nowUs, timeoutMs * 1000];
    const pending: Pending = { sender, to, key, startUs, timeoutUs, answers: new Set(), isExcused: false };
    this.#pending.add(pending);
    add(this.#inTransit, key, 1);
    const answer = await send();
    this.#pending.delete(pending);
    // At a limited rate, a request may wait behind any amount of data.
    pending.isExcused ||= parties.tcp.paths.throttledAtUs >= startUs;
    parties.world.count(answer === null ? "transport: requests without a response" : "transport: requests answered");
    if (answer !== null && !pending.answers.has(fingerprintOf(answer)))
      parties.fail(`${sender.name} got a response that ${nameOf(peer)} did not give to its request`);
    const isWaiting = (this.#inProgress.get(key) ?? 0) > 0 && parties.nowUs - startUs > timeoutUs / 2;
    if (answer === null && !pending.isExcused && !isWaiting && parties.steadySinceUs(sender, to) <= startUs)
      parties.fail(`${sender.name} got no response from ${nameOf(peer)}, although there was no fault`);
    return answer;
  }

  async arrived(receiver: Party, peer: MemberId, request: Uint8Array, handle: () => Answer): Answer {
    const parties = this.#parties;
    const key = fingerprintOf([machineOf(peer), receiver.number, request]);
    if (add(this.#inTransit, key, -1) < 0)
      parties.fail(`${receiver.name} got a request that ${nameOf(peer)} did not send, or got it twice`);
    if (receiver.removed.has(peer))
      parties.fail(`${receiver.name} got a request from ${nameOf(peer)}, which it knows to be removed`);
    add(this.#inProgress, key, 1);
    const answer = await handle();
    add(this.#inProgress, key, -1);
    for (const pending of this.#pending) {
      if (pending.key !== key) continue;
      if (answer !== null) pending.answers.add(fingerprintOf(answer));
      pending.isExcused ||= answer === null || parties.nowUs - pending.startUs > pending.timeoutUs / 2;
    }
    return answer;
  }

  exited(machine: number): void {
    for (const pending of this.#pending) if (pending.sender.number === machine) this.#pending.delete(pending);
  }

  poll(): void {
    for (const { sender, to, startUs, timeoutUs } of this.#pending) {
      // The margin is for a slow clock.
      if (Math.max(startUs, sender.runningSinceUs) + 1.5 * timeoutUs < this.#parties.nowUs)
        this.#parties.fail(`a request of ${sender.name} to ${machineName(to)} has outlasted its timeout`);
    }
  }
}

function add(counts: Map<number, number>, key: number, by: number): number {
  const count = (counts.get(key) ?? 0) + by;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
  return count;
}
