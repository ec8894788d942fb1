/** Collects the anomalies of a history, and reduces them to one finding per root cause. */

import { sum } from "../../../base/sum.ts";
import { harmRank } from "../../model/harm.ts";
import type { Finding, FindingKind } from "../../model/verdict.ts";
import { harmOfAnomaly } from "../../policy/anomaly-classes.ts";
import { AnomalyCounts, faultsOver, increase, mergeKey } from "../findings.ts";
import { isLostClaim } from "../index/calls.ts";
import type { IndexedHistory } from "../index/history.ts";
import type { Key } from "../model/store.ts";
import { type Anomaly, type AnomalySource, type Explanation, findingOf, type ModelCheck } from "./anomaly.ts";

/** The anomalies of one check, rule and key. */
interface Group {
  first: Anomaly;
  atNs: number;
  /** The earliest anomaly that is not only in a header. */
  clearest?: { readonly anomaly: Anomaly; readonly atNs: number };
  /** All anomalies, and those with distinct signatures. */
  total: number;
  readonly tally: AnomalyCounts;
  readonly signatures: Set<string>;
  /** The events that watches have skipped, which are part of `total` but not of `tally`, and their gaps. */
  readonly missed: AnomalyCounts;
  gaps: number;
}

type Explained = Group & { readonly explanation: Explanation };

/** What the anomalies mean for one check. */
export interface CheckAnomalies {
  readonly findings: Finding[];
  /** The proven anomalies, and the rules that they violate. */
  total: number;
  readonly rules: Set<string>;
  /** Those rules with the classes of their root causes, except where they merely follow from another check's. */
  readonly kinds: FindingKind[];
  /** The findings of other checks that explain anomalies of this one, as in "lost write under linearizable". */
  readonly explainedBy: Set<string>;
  /** The anomalies that are not proven: the number of required ones, and that of optional ones by rule. */
  unresolved: number;
  readonly unchecked: Map<string, number>;
}

export class Anomalies {
  /** Every anomaly of a window, of which its epoch reports a part. Empty for a whole history. */
  readonly ofWindow: Anomaly[] = [];
  /** For each check: its first anomaly, and the first unproven one that a state outside the history may explain. */
  readonly first: Map<ModelCheck, Anomaly> = new Map();
  readonly firstOutside: Map<ModelCheck, Anomaly> = new Map();
  readonly #history: IndexedHistory;
  readonly #mayBeOutside: (anomaly: Anomaly) => boolean;
  readonly #groups = new Map<string, Group>();
  readonly #faultAt: (ns: number) => string;

  /** `mayBeOutside` is asked about each anomaly that is not proven. */
  constructor(history: IndexedHistory, mayBeOutside: (anomaly: Anomaly) => boolean = () => false) {
    this.#mayBeOutside = mayBeOutside;
    this.#history = history;
    this.#faultAt = faultsOver(history.recorded.events);
  }

  /** Whether there is no anomaly, or a proven one. */
  get isDecided(): boolean {
    return this.#groups.size === 0 || this.hasProven;
  }

  get hasProven(): boolean {
    return [...this.#groups.values()].some(({ first }) => first.isProven);
  }

  add(found: Anomaly): void {
    const anomaly = withDeviationOfSource(this.#history, found);
    const { check, rule, key, source, signature, isProven, isRightWrite = false } = anomaly;
    const history = this.#history;
    if (history.continuation !== null) this.ofWindow.push(anomaly);
    if (!this.first.has(check)) this.first.set(check, anomaly);
    if (!isProven && !this.firstOutside.has(check) && this.#mayBeOutside(anomaly))
      this.firstOutside.set(check, anomaly);
    const [atNs, member] =
      typeof source === "number" ? [history.endNs(source), history.member(source)] : [source.atNs, source.member];
    const name = `${check} ${rule} ${isProven} ${anomaly.isOptional} ${isRightWrite} ${anomaly.deviation} ${key?.name}`;
    const group: Group = this.#groups.get(name) ?? {
      first: anomaly,
      atNs,
      total: 0,
      tally: new AnomalyCounts(),
      signatures: new Set(),
      missed: new AnomalyCounts(),
      gaps: 0,
    };
    this.#groups.set(name, group);
    if (atNs < group.atNs) Object.assign(group, { first: anomaly, atNs });
    if (anomaly.isHeaderOnly !== true && atNs < (group.clearest?.atNs ?? Infinity)) group.clearest = { anomaly, atNs };
    group.total++;
    if (signature !== undefined && group.signatures.has(signature)) return;
    if (signature !== undefined) group.signatures.add(signature);
    if (anomaly.missed?.opensGap) group.gaps++;
    (anomaly.missed === undefined ? group.tally : group.missed).add(member, this.#faultAt(atNs));
  }

  /**
   * The result for each of `checks` that has anomalies. `isRefuted` says that no log explains the history, so that the
   * earliest anomaly stands even if none is proven on its own.
   */
  summarize(checks: readonly string[], isRefuted: boolean): ReadonlyMap<string, CheckAnomalies> {
    const all = [...this.#groups.values()].sort((a, b) => a.atNs - b.atNs);
    const proven = new Set(all.filter(({ first }) => first.isProven));
    const promoted = all.find(({ first }) => first.key !== undefined) ?? all[0];
    if (isRefuted && proven.size === 0 && promoted !== undefined) proven.add(promoted);
    const results = new Map<string, CheckAnomalies>();
    const resultOf = ({ first: { check } }: Group): CheckAnomalies => {
      const empty = {
        findings: [],
        total: 0,
        rules: new Set<string>(),
        kinds: [],
        explainedBy: new Set<string>(),
        unresolved: 0,
        unchecked: new Map(),
      };
      results.set(check, results.get(check) ?? empty);
      return results.get(check) as CheckAnomalies;
    };
    const selected = all.filter(({ first }) => checks.includes(first.check));
    for (const group of selected.filter((one) => !proven.has(one)))
      if (group.first.isOptional) increase(resultOf(group).unchecked, group.first.rule, group.total);
      else resultOf(group).unresolved += group.total;
    const explained = selected.flatMap((group) =>
      proven.has(group) ? { ...group, explanation: explanationOf(group.first) } : [],
    );
    const roots = rootCauses(explained);
    const hasMissedRoot = [...roots.keys()].some(({ first }) => first.missed !== undefined);
    for (const [root, { merged, followers }] of roots) {
      const counts =
        root.first.check === "watch"
          ? countsOfWatch(root, [...merged, ...followers], hasMissedRoot ? explained : null)
          : sumOf(merged.map(({ tally }) => tally)).counts();
      resultOf(root).findings.push({ ...this.#findingOf(root, merged), ...counts });
      for (const group of [...merged, ...followers.filter(({ first }) => first.check === root.first.check)])
        resultOf(group).kinds.push({ rule: group.first.rule, class: root.explanation.class });
      for (const group of [...merged, ...followers]) {
        const result = resultOf(group);
        result.total += group.total;
        result.rules.add(group.first.rule);
        if (group.first.check !== root.first.check)
          result.explainedBy.add(`${root.explanation.class} under ${root.first.check}`);
      }
    }
    return results;
  }

  /**
   * The finding is about the root's first anomaly. If only a header shows that one, which looks like a false alarm, it
   * describes the earliest of its class with a wrong value instead.
   */
  #findingOf(root: Explained, merged: readonly Explained[]): Finding {
    const first = findingOf(this.#history, root.first, root.explanation);
    const alike = root.first.isHeaderOnly ? merged.filter((one) => one.first.check === root.first.check) : [];
    const [clearest] = alike.flatMap((one) => one.clearest ?? []).sort((a, b) => a.atNs - b.atNs);
    if (clearest === undefined) return first;
    const shown = findingOf(this.#history, clearest.anomaly, explanationOf(clearest.anomaly));
    return shown.class === first.class
      ? { ...shown, rule: root.first.rule, atNs: first.atNs, shownNs: shown.atNs }
      : first;
  }
}

function sumOf(tallies: readonly AnomalyCounts[]): AnomalyCounts {
  const total = new AnomalyCounts();
  for (const tally of tallies) total.merge(tally);
  return total;
}

/**
 * The counts of a finding of the check `watch`, which add up to the anomalies of that check's summary. `assigned` are
 * the root's groups. `all` are the proven groups if one finding is of missed events, which then counts those of every
 * group: a gap spans many keys, whose groups may have begun with other anomalies.
 */
function countsOfWatch(
  root: Explained,
  assigned: readonly Explained[],
  all: readonly Explained[] | null,
): Pick<Finding, "count" | "byMember" | "byFault" | "gaps" | "related"> {
  const own = assigned.filter(({ first }) => first.check === "watch");
  const total = sum(own.map((group) => group.total - (all === null ? 0 : group.missed.count)));
  if (all !== null && root.first.missed !== undefined) {
    // A search may refute a history by one event of a gap, which need not be the one that opens it.
    const gaps = Math.max(1, sum(all.map((group) => group.gaps)));
    return { ...sumOf(all.map(({ missed }) => missed)).counts(), gaps, ...(total > 0 && { related: total }) };
  }
  const alike = own.filter((group) => mergeKey(kindOf(group)) === mergeKey(kindOf(root)));
  const counts = sumOf(alike.map(({ tally }) => tally)).counts();
  return { ...counts, ...(total > counts.count && { related: total - counts.count }) };
}

/** An anomaly that is not proven on its own rests on one possible log, which its reason must not state as a fact. */
function explanationOf(anomaly: Anomaly): Explanation {
  const explanation = anomaly.explain();
  if (anomaly.isProven) return explanation;
  return {
    ...explanation,
    reason: `no order of the writes of unknown outcome explains it; in the closest, ${explanation.reason}`,
  };
}

/** `own-compaction` covers a lost claim to compact, whichever rule its response breaks. */
function withDeviationOfSource(history: IndexedHistory, anomaly: Anomaly): Anomaly {
  const record = typeof anomaly.source === "number" ? history.entry(anomaly.source)?.record : undefined;
  return record?.type === "call" && isLostClaim(record) ? { ...anomaly, deviation: "own-compaction" } : anomaly;
}

function kindOf({ first, explanation }: Explained): Pick<Explanation, "class"> & Pick<Anomaly, "deviation"> {
  return { class: explanation.class, deviation: first.deviation };
}

/** Assigns each group to the earliest one of its class, or to the cause that it follows from. */
function rootCauses(groups: readonly Explained[]): Map<Explained, { merged: Explained[]; followers: Explained[] }> {
  const roots = new Map<Explained, { merged: Explained[]; followers: Explained[] }>();
  const byClass = new Map<string, Explained>();
  /** One wrong response can violate several rules. */
  const bySource = new Map<AnomalySource, { readonly root: Explained }>();
  /** The root behind each key that went wrong, or behind the whole store (undefined), and from which revision. */
  const causes = new Map<Key | undefined, { readonly root: Explained; readonly revision: number }>();
  const rank = ({ explanation: { cause } }: Explained): number =>
    ["store", "key", "revision", undefined].indexOf(cause?.scope);
  // A response that is stale and also has a wrong field must not count as only the latter.
  const harm = (group: Explained): number => harmRank(harmOfAnomaly(kindOf(group)));
  for (const group of [...groups].sort((a, b) => rank(a) - rank(b) || harm(a) - harm(b))) {
    const { first, explanation } = group;
    const own = explanation.cause;
    // A revision without a writer is usually the other half of a write that went wrong.
    const candidates =
      own?.scope === "revision" ? [...causes.values()] : [causes.get(undefined), causes.get(first.key)];
    const sameResponse = bySource.get(first.source);
    const cause =
      candidates.find((one) => one && (own?.scope === "revision" || one.revision <= first.revision + 1)) ??
      (sameResponse && harm(sameResponse.root) <= harm(group) ? sameResponse : undefined);
    const root = cause?.root ?? byClass.get(mergeKey(kindOf(group))) ?? group;
    const entry = roots.get(root) ?? { merged: [], followers: [] };
    roots.set(root, entry);
    entry[cause === undefined ? "merged" : "followers"].push(group);
    if (cause !== undefined) continue;
    byClass.set(mergeKey(kindOf(group)), root);
    if (own?.scope !== "key") bySource.set(first.source, { root });
    if (own?.scope === "store") causes.set(undefined, { root, revision: own.revision });
    else if (own?.scope === "key")
      for (const key of [first.key ?? [], own.keys ?? []].flat()) causes.set(key, { root, revision: own.revision });
  }
  return new Map([...roots].sort(([a], [b]) => a.atNs - b.atNs));
}
