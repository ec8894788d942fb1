/** Counts the violations that one check tolerates because they are deviations of Go etcd. */

import { plural } from "../model/format.ts";
import type { Implementation } from "../model/store-traits.ts";
import type { CheckResult, ToleratedDefect } from "../model/verdict.ts";
import { ETCD_DEVIATIONS, type EtcdDeviation } from "../policy/etcd-deviations.ts";

/** Whether Go etcd's deviations apply. They do to an unidentified store, since a FAIL needs proof. */
export function mayBeGoEtcd(implementation: Implementation | undefined): boolean {
  return implementation !== "other";
}

export class Tolerated {
  readonly #implementation: Implementation | undefined;
  readonly #seen = new Map<EtcdDeviation, { count: number; readonly example: string }>();

  constructor(implementation: Implementation | undefined) {
    this.#implementation = implementation;
  }

  /** Whether the store has the deviations. If not, the caller must report a violation instead of calling `add`. */
  get applies(): boolean {
    return mayBeGoEtcd(this.#implementation);
  }

  /** Counts one occurrence, which `example` describes. */
  add(deviation: EtcdDeviation, example: string): void {
    const seen = this.#seen.get(deviation) ?? { count: 0, example };
    seen.count++;
    this.#seen.set(deviation, seen);
  }

  /** The field of the check's result, which is absent if nothing was tolerated. */
  field(): Pick<CheckResult, "tolerated"> {
    const isStoreIdentified = this.#implementation !== undefined;
    const tolerated = Array.from(this.#seen, ([deviation, { count, example }]) =>
      defectOf(deviation, count, example, isStoreIdentified),
    );
    return tolerated.length === 0 ? {} : { tolerated };
  }
}

/** Adds up what several epochs tolerated, and keeps the first example of each deviation. */
export function mergeTolerated(all: NonNullable<CheckResult["tolerated"]>): Pick<CheckResult, "tolerated"> {
  const tolerated = [...Map.groupBy(all, ({ deviation }) => deviation as EtcdDeviation)].map(([deviation, own]) =>
    own.reduce((earlier, later) => {
      const count = earlier.count + later.count;
      const { example, isStoreIdentified = false, summary } = earlier;
      if (example === undefined) return { deviation, count, summary };
      return defectOf(deviation, count, example, isStoreIdentified);
    }),
  );
  return tolerated.length === 0 ? {} : { tolerated };
}

function defectOf(
  deviation: EtcdDeviation,
  count: number,
  example: string,
  isStoreIdentified: boolean,
): ToleratedDefect {
  const store = isStoreIdentified ? "Go etcd" : "Go etcd, which this unidentified store may be";
  const summary = `a defect of ${store}, seen in ${plural(count, ETCD_DEVIATIONS[deviation].unit)}: ${example}`;
  return { deviation, count, example, isStoreIdentified, summary };
}
