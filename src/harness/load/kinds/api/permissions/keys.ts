/** The keys on which the restricted user has different rights, and the roles that give it those. */
import type { Prng } from "../../../../../base/prng.ts";
import type { KeyRange } from "../../../../model/calls.ts";
import type { Grant } from "../../../../model/permissions.ts";
import { spanOf } from "../space.ts";

const ACCESSES = ["read", "write", "readwrite"] as const;
/** Numbered from 1. With one digit, their order is that of their numbers. */
const KEYS = 8;
const SPAN_MAX = 3;

/** All keys are under the workload's prefix, so its reads and watches see what a denied write did. */
export class GuardedKeys {
  /** A key that the user may always read and write, and that no random range contains. */
  readonly home: string;
  /** A key on which the user never has a right. */
  readonly forbidden: string;
  /** The range of `home`, `forbidden` and the random keys. */
  readonly all: KeyRange;
  /** The permissions of each permanent role. They touch and overlap, so that some ranges need both roles. */
  readonly roles: readonly (readonly Grant[])[];
  readonly #prefix: string;

  constructor(prefix: string) {
    this.#prefix = prefix;
    this.home = this.#key(0);
    this.forbidden = this.#key(KEYS + 1);
    this.all = spanOf(`${prefix}guarded/`);
    this.roles = [
      [
        { access: "readwrite", ...this.#span(0, 2) },
        { access: "write", ...this.#span(3, 5) },
        { access: "read", key: this.#key(6) },
      ],
      [
        { access: "read", ...this.#span(2, 4) },
        ...ACCESSES.map((access) => ({ access, ...spanOf(`${prefix}leased/${access}/`) })),
      ],
    ];
  }

  randomKey(prng: Prng): string {
    return this.#key(1 + prng.below(KEYS));
  }

  /** One key, a few, or a few and the very first key after them. */
  randomRange(prng: Prng): KeyRange {
    if (prng.below(2) === 0) return { key: this.randomKey(prng) };
    const first = 1 + prng.below(KEYS);
    const { key, rangeEnd } = this.#span(first, Math.min(KEYS, first + prng.below(SPAN_MAX)) + 1);
    return { key, rangeEnd: prng.below(4) === 0 ? `${rangeEnd}\0` : rangeEnd };
  }

  /** A permission that the permanent roles do not contain. */
  randomGrant(prng: Prng): Grant {
    return { access: prng.pick(ACCESSES), ...this.#span(2 + prng.below(4), KEYS + prng.below(2)) };
  }

  /** Contains every `randomGrant`. */
  get widestGrant(): Grant {
    return { access: "readwrite", ...this.#span(2, KEYS + 1) };
  }

  /** A key to attach to a lease. Only the prober with this number writes it. */
  leasedKey(prober: number, access: Grant["access"] | "none"): string {
    return `${this.#prefix}leased/${access}/${prober}`;
  }

  randomLeasedKey(prober: number, prng: Prng): string {
    return this.leasedKey(prober, prng.pick([...ACCESSES, "none"] as const));
  }

  #span(first: number, end: number): Required<KeyRange> {
    return { key: this.#key(first), rangeEnd: this.#key(end) };
  }

  #key(number: number): string {
    return `${this.#prefix}guarded/${number}`;
  }
}
