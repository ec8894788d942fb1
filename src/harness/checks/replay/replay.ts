/** One comparison of a history with its log: the anomalies that it finds, and what it could check. */

import type { Doubt } from "../../model/doubts.ts";
import { increase } from "../findings.ts";
import type { Gaps } from "../gaps/gaps.ts";
import { FIELDS } from "../index/facts.ts";
import type { IndexedHistory } from "../index/history.ts";
import { deviationOfState } from "../model/difference.ts";
import { type Key, type KeyChange, type KeyState, NO_WRITER } from "../model/store.ts";
import type { Oracle } from "../search/oracle.ts";
import type { Prover } from "../search/prover.ts";
import type { Unexplained } from "../search/unexplained.ts";
import { Tolerated } from "../tolerated.ts";
import { Anomalies } from "./anomalies.ts";
import type { Anomaly, AnomalySource, ModelCheck } from "./anomaly.ts";
import { Classifier } from "./classify.ts";

/** A response that is right only if the store had been compacted to `revision` or beyond by `atNs`. */
export interface Loss {
  readonly check: ModelCheck;
  readonly source: AnomalySource;
  readonly revision: number;
  readonly atNs: number;
}

export class Replay {
  readonly oracle: Oracle;
  readonly history: IndexedHistory;
  readonly gaps: Gaps;
  readonly prover: Prover;
  readonly sharedKeys: Oracle["sharedKeys"];
  /** The gaps for which the search found no write, by revision. */
  readonly unexplained: ReadonlyMap<number, Unexplained>;
  readonly classifier: Classifier;
  readonly anomalies: Anomalies;
  /** For each check: how often each rule was put to use, and how many responses could not be checked, by reason. */
  readonly exercised: Record<ModelCheck, Map<string, number>> = tallies();
  readonly unchecked: Record<ModelCheck, Map<string, number>> = tallies();
  /** Why a check cannot pass although it has no anomaly. */
  readonly doubts: Map<ModelCheck, Doubt> = new Map();
  readonly losses: Loss[] = [];
  readonly #tolerated = new Map<ModelCheck, Tolerated>();

  constructor(oracle: Oracle, unexplained: ReadonlyMap<number, Unexplained>) {
    this.oracle = oracle;
    this.history = oracle.history;
    this.gaps = oracle.gaps;
    this.prover = oracle.prover;
    this.sharedKeys = oracle.sharedKeys;
    this.unexplained = unexplained;
    this.classifier = new Classifier(oracle.gaps);
    this.anomalies = new Anomalies(oracle.history, ({ mayBeOutside, key, revision }) => {
      return mayBeOutside ?? (key !== undefined && oracle.gaps.outside.hides(key, revision - 1, FIELDS));
    });
  }

  /** The first delete of one of the history's own keys that the log attributes to another client. */
  otherClientsDelete(): KeyChange | undefined {
    const { history, gaps, sharedKeys, unexplained } = this;
    for (const revision of history.isExclusive ? [] : gaps.observed.pinned) {
      const changes = unexplained.has(revision) ? [] : history.store.changesAt(revision);
      const found = changes.find(({ key, writer }) => writer === NO_WRITER && !sharedKeys.has(key));
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /** The deviations of Go etcd that a check has met. */
  toleratedBy(check: ModelCheck): Tolerated {
    const tolerated = this.#tolerated.get(check) ?? new Tolerated(this.history.recorded.header.implementation);
    this.#tolerated.set(check, tolerated);
    return tolerated;
  }

  /** Counts `times` uses of a rule. */
  exercise(check: ModelCheck, rule: string, times = 1): void {
    increase(this.exercised[check], rule, times);
  }

  /** Counts a response that could not be checked. `reason` completes "3 responses were not checked in full: ...". */
  skip(check: ModelCheck, source: number, reason: string): void {
    if (this.history.isNew(source)) increase(this.unchecked[check], reason, 1);
  }

  /** Notes that a response cannot be compared, because the state at `revision` has been released. */
  cannotCompare(check: ModelCheck, member: string, revision: number): void {
    if (this.history.continuation?.isRestored) {
      increase(this.unchecked[check], "they are about revisions from before the restore", 1);
      return;
    }
    const text = `${member} responded about revision ${revision}, which was released after every member had compacted it`;
    if (!this.doubts.has(check)) this.doubts.set(check, { cause: "history-released", text });
  }

  /** Reports that response `source` shows `key` as `got` at `revision`, unlike the log. */
  wrongState(
    check: ModelCheck,
    source: number,
    key: Key,
    revision: number,
    got: KeyState | null,
    proof: Pick<Anomaly, "isProven" | "mayBeOutside">,
  ): void {
    if (this.sharedKeys.has(key)) {
      this.skip(check, source, SHARED);
      return;
    }
    const expected = key.lastChange(revision);
    const isRightWrite = got !== null && got.modRevision === expected?.modRevision && got.value === expected.value;
    const signature = isRightWrite
      ? `${got.version - expected.version} ${got.createRevision}`
      : `${expected?.modRevision}`;
    const explain = (): ReturnType<Classifier["state"]> => this.classifier.state(key, revision, got);
    const deviation = deviationOfState(expected, got);
    this.anomalies.add({
      check,
      rule: "Contents",
      source,
      key,
      revision,
      ...proof,
      signature,
      isRightWrite,
      deviation,
      explain,
    });
  }

  /** Notes a response that shows `change`. It is still wrong if no request explains that change. */
  matched(check: ModelCheck, source: number, change: KeyChange, revision: number): void {
    if (check !== "watch") this.classifier.noteRead(change, revision);
    if (change.writer !== NO_WRITER) return;
    const { key, modRevision } = change;
    const gap = this.unexplained.get(modRevision);
    if (this.sharedKeys.has(key)) {
      this.skip(check, source, SHARED);
      return;
    }
    // Another client deleted the key. The response was compared in full, and `otherClientsDelete` prevents a pass.
    if (gap === undefined) return;
    const rule = check === "watch" ? "Reliable" : "Contents";
    const [isProven, signature] = [gap.isProven, `${modRevision}`];
    this.anomalies.add({
      check,
      rule,
      source,
      key,
      revision,
      isProven,
      signature,
      explain: () => this.classifier.gap(gap, key),
    });
  }
}

export const SHARED = "they involve keys that other clients wrote, or that existed before the history";

function tallies(): Record<ModelCheck, Map<string, number>> {
  return { linearizable: new Map(), serializable: new Map(), lists: new Map(), watch: new Map(), converged: new Map() };
}
