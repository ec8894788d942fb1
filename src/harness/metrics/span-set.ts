/** A set of time ranges with fast overlap queries. */
import { partitionPoint } from "../../base/partition-point.ts";
import { lengthOf, type Span } from "./intervals.ts";

export class SpanSet {
  /** The set's time ranges, disjoint and sorted. */
  readonly spans: Span[] = [];

  /** The union of `spans`, which may overlap and come in any order. */
  constructor(spans: readonly Span[]) {
    for (const { startNs, endNs } of [...spans].sort((a, b) => a.startNs - b.startNs)) {
      const last = this.spans.at(-1);
      if (last === undefined || startNs > last.endNs) this.spans.push({ startNs, endNs });
      else this.spans[this.spans.length - 1] = { startNs: last.startNs, endNs: Math.max(last.endNs, endNs) };
    }
  }

  /** Whether any instant from `startNs` to `endNs`, both included, is in the set. Logarithmic time. */
  touches(startNs: number, endNs: number): boolean {
    const next = this.spans[partitionPoint(this.spans, (span) => span.endNs <= startNs)];
    return next !== undefined && next.startNs <= endNs;
  }

  /** Whether the set and `span` share any time. Logarithmic time. */
  overlaps({ startNs, endNs }: Span): boolean {
    const next = this.spans[partitionPoint(this.spans, (span) => span.endNs <= startNs)];
    return next !== undefined && next.startNs < endNs;
  }

  /** How much of `span` is in the set. */
  sharedNs(span: Span): number {
    return span.endNs - span.startNs - this.freeNs(span);
  }

  /** How much of `span` is not in the set. */
  freeNs(span: Span): number {
    return lengthOf(this.gapsIn(span));
  }

  /** The parts of `span` that are in the set. */
  partsIn({ startNs, endNs }: Span): readonly Span[] {
    const from = partitionPoint(this.spans, (span) => span.endNs <= startNs);
    const to = partitionPoint(this.spans, (span) => span.startNs < endNs);
    return this.spans
      .slice(from, to)
      .map((span) => ({ startNs: Math.max(startNs, span.startNs), endNs: Math.min(endNs, span.endNs) }));
  }

  /** The parts of `span` that are not in the set. */
  gapsIn(span: Span): readonly Span[] {
    const gaps: Span[] = [];
    let startNs = span.startNs;
    for (let i = partitionPoint(this.spans, ({ endNs }) => endNs <= span.startNs); i < this.spans.length; i++) {
      const taken = this.spans[i] as Span;
      if (taken.startNs >= span.endNs) break;
      if (taken.startNs > startNs) gaps.push({ startNs, endNs: taken.startNs });
      startNs = Math.max(startNs, taken.endNs);
    }
    return startNs < span.endNs ? [...gaps, { startNs, endNs: span.endNs }] : gaps;
  }
}
