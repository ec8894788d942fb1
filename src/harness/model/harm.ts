/**
 * The one ranking of what is wrong with a store. It orders findings, conformance rows and the reasons of an outcome,
 * and so chooses every headline. It never changes a status, an exit code or the identity of a failure.
 */

/**
 * The worst first:
 * - `data`: lost or wrong data, lost events, and any violation that is not known to be less.
 * - `response`: a wrong response, which may or may not have wrong data.
 * - `availability`: a crash or an outage.
 * - `difference`: a field or an error that differs from etcd's, beside the right data.
 */
export const HARMS = ["data", "response", "availability", "difference"] as const;
export type Harm = (typeof HARMS)[number];

/** Lower is worse. Null stands for whatever is none of these, such as a missed threshold. */
export function harmRank(harm: Harm | null): number {
  return harm === null ? HARMS.length : HARMS.indexOf(harm);
}

/** The most harmful items first, and otherwise in their order. */
export function byHarm<Item>(items: readonly Item[], harmOf: (item: Item) => Harm | null): Item[] {
  return items.toSorted((a, b) => harmRank(harmOf(a)) - harmRank(harmOf(b)));
}

export function worstHarm(harms: readonly (Harm | null)[]): Harm | null {
  return HARMS.find((harm) => harms.includes(harm)) ?? null;
}

/** The field `harm` of a violation's evidence, which omits the default. */
export function harmField(harm: Harm | null): { readonly harm?: Harm } {
  return harm === null || harm === "data" ? {} : { harm };
}
