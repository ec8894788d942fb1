/** Takes the members in turn for a fault's requests, and skips those that another fault keeps from serving them. */
import { type PollOptions, pollUntil } from "../../../env/poll.ts";

interface RotationOptions {
  /** The members that could be chosen now, in a fixed order. */
  readonly members: () => readonly string[];
  /** Whether the member serves a request promptly. It must end within a limit, and never reject. */
  readonly serves: (member: string) => Promise<boolean>;
  /** How the members are polled if none of them serves, as during an election. */
  readonly polling: PollOptions;
}

/** A member that has failed its probe is not awaited again until it passes one, so its outage delays only one turn. */
export class Rotation {
  readonly #options: RotationOptions;
  readonly #probes = new Map<string, Promise<boolean>>();
  /** The result of each member's last probe. */
  readonly #hasServed = new Map<string, boolean>();
  #last: string | undefined;
  /** Whether no member has served since the last wait for one, so that another wait would be in vain too. */
  #hasWaitedInVain = false;

  constructor(options: RotationOptions) {
    this.#options = options;
  }

  /**
   * The next member that serves. If none does, it is the member whose turn it is, so that the task's own error says
   * what is wrong. Undefined if there are no members.
   */
  async next(): Promise<string | undefined> {
    const members = this.#options.members();
    const first = members.indexOf(this.#last ?? "") + 1;
    const inTurn = [...members.slice(first), ...members.slice(0, first)];
    this.#last = (await this.#firstServing(inTurn)) ?? inTurn[0];
    return this.#last;
  }

  /** All members that serve. If none does, these are all members, as in `next`. */
  async serving(): Promise<readonly string[]> {
    const members = this.#options.members();
    const awaited = members.filter((member) => !this.#hasFailed(member));
    for (const member of members) void this.#probe(member);
    await Promise.all(awaited.map((member) => this.#probe(member)));
    if (members.every((member) => this.#hasFailed(member))) await this.#awaitAny(members);
    const serving = members.filter((member) => !this.#hasFailed(member));
    return serving.length > 0 ? serving : members;
  }

  async #firstServing(inTurn: readonly string[]): Promise<string | undefined> {
    // These probes run side by side, so several members that are away cost no more time than one.
    for (const member of inTurn) if (this.#hasServed.get(member) !== true) void this.#probe(member);
    for (const member of inTurn) if (!this.#hasFailed(member) && (await this.#probe(member))) return member;
    await this.#awaitAny(inTurn);
    return inTurn.find((member) => !this.#hasFailed(member));
  }

  async #awaitAny(members: readonly string[]): Promise<void> {
    if (members.length === 0 || this.#hasWaitedInVain) return;
    const anyServes = (): Promise<boolean> => anySucceeds(members.map((member) => this.#probe(member)));
    this.#hasWaitedInVain = (await pollUntil(anyServes, this.#options.polling)) === null;
  }

  #hasFailed(member: string): boolean {
    return this.#hasServed.get(member) === false;
  }

  /** Each member has at most one probe under way. */
  #probe(member: string): Promise<boolean> {
    const probe =
      this.#probes.get(member) ??
      this.#options.serves(member).then((hasServed) => {
        this.#probes.delete(member);
        this.#hasServed.set(member, hasServed);
        if (hasServed) this.#hasWaitedInVain = false;
        return hasServed;
      });
    this.#probes.set(member, probe);
    return probe;
  }
}

/** Resolves with true as soon as one of the results is true, and with false once all are false. */
export function anySucceeds(results: readonly Promise<boolean>[]): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const all = results.map(async (result) => (await result) && resolve(true));
    Promise.all(all).then(() => resolve(false), reject);
  });
}
