/**
 * Holds what a result says about its faults against the plain records of the history. To stay independent, it must use
 * nothing of `metrics/` or `checks/`: it reads the claims, and recomputes them from the manual's definitions.
 */
import assert from "node:assert/strict";
import { CANCELLED_REASON } from "../../../../src/harness/model/history.ts";
import { isWorkloadSubject } from "../../../../src/harness/model/timings.ts";
import { baselineOf } from "../../../../src/harness/report/service/baseline.ts";
import { clausesOf } from "../../../../src/harness/report/service/claims.ts";
import { faultPeriodsOf, leadingPeriodOf } from "../../../../src/harness/report/service/periods.ts";
import { writePauseOf } from "../../../../src/harness/report/text/impact/failovers.ts";

const MS = 1e6;
const SECOND = 1e9;

/** The times between two changes of the active faults. A response proves service from `from` to `to`. */
function spansOf({ plan, history: { events, header } }) {
  const spans = [];
  const cluster = new Set(header.members);
  let [active, phase, isRelist] = [[], undefined, false];
  for (const [i, event] of events.entries()) {
    if (event.kind === "member-added") cluster.add(event.member);
    if (event.kind === "member-removed") cluster.delete(event.member);
    if (!/^(fault-(injected|healed)|phase-|relist-)/.test(event.kind)) continue;
    if (event.kind === "fault-injected") {
      const ends = Object.entries(event.consequence?.links?.receivers ?? {}).flat(2);
      const isBridge = ends.length > 0 && event.members.length > 0 && !event.members.some((one) => ends.includes(one));
      const hit = (isBridge ? ends : event.members).filter((one) => cluster.has(one));
      const heal = events.slice(i).find(({ kind, fault }) => kind === "fault-healed" && fault === event.fault);
      active = [
        ...active,
        { ...event, hit: new Set(hit).size < cluster.size ? hit : [], untilNs: heal?.sinceNs ?? Infinity },
      ];
    }
    if (event.kind === "fault-healed") active = active.filter(({ fault }) => fault !== event.fault);
    if (event.kind.startsWith("relist-")) isRelist = event.kind === "relist-started";
    if (event.kind.startsWith("phase-"))
      phase = plan.phases.find(
        ({ name, measured }) => name === event.phase && measured && event.kind === "phase-started",
      );
    if (spans.length > 0) spans.at(-1).end = event.atNs;
    spans.push({ start: event.atNs, end: Infinity, active, phase, isRelist });
  }
  return spans
    .filter(({ phase, start, end }) => phase !== undefined && end > start)
    .map((span) => {
      const placed = Math.max(span.start, ...span.active.map(({ placedNs, atNs }) => placedNs ?? atNs));
      const healing = Math.max(placed, Math.min(span.end, ...span.active.map(({ untilNs }) => untilNs)));
      const margin = Math.min(200 * MS, (healing - placed) / 4);
      const name = [...span.active.map(({ fault }) => fault), ...(span.isRelist ? ["relist"] : [])].join("+");
      return { ...span, name, from: placed + margin, to: healing - margin };
    });
}

function kindOf({ kind, condition, form, serializable }): string {
  if (kind !== "get" || condition !== undefined) return "writes";
  if (form === "range") return serializable ? "range-serializable" : "range";
  return form ?? (serializable ? "get-serializable" : "get-linearizable");
}

/** The measured requests. Each counts where it began, or with a fault that began while it was in flight. */
function requestsOf({ operations }, spans) {
  return operations.flatMap((operation) => {
    const { member, phase, request, intendedNs, startNs, endNs, outcome } = operation;
    let at = spans.findLastIndex((span) => span.phase.name === phase && span.start <= intendedNs);
    if (at < 0 || outcome.reason === CANCELLED_REASON) return [];
    const addsFault = (span, next) =>
      next?.phase === span.phase &&
      next.active.length > span.active.length &&
      span.active.every((one) => next.active.includes(one));
    while (endNs > spans[at].end && addsFault(spans[at], spans[at + 1])) at++;
    const fromNs = startNs - intendedNs > 2 * MS ? intendedNs : startNs;
    const [isOk, revision] = [outcome.kind === "ok", outcome.response?.revision];
    const [kind, span] = [kindOf(request), spans[at]];
    const isInherited = !isOk && span.start - fromNs >= 100 * MS;
    return { member, kind, request, span, startNs, fromNs, endNs, isOk, isInherited, revision };
  });
}

/** The crash or the signal from outside after which the member is down at that time, if any. */
function unplannedExitAt(events, member: string, ns: number) {
  const last = events.findLast(
    (event) => event.member === member && event.atNs < ns && /^member-(started|exited)$/.test(event.kind),
  );
  return last?.planned === false && (last.crashed || last.signal !== null) ? last : undefined;
}

/** Null stands for the whole cluster. */
function isOn(member: string | null, record): boolean {
  return member === null || record.member === member;
}

function quantile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b)[Math.floor(share * values.length)];
}

function largest(values: readonly number[]): number {
  return values.reduce((most, value) => Math.max(most, value), 0);
}

/** What the history says about one kind of service on one member in some spans. */
function truthOf(run, requests, member: string, kind: string, spans) {
  const isProof = (ns: number): boolean => spans.some(({ from, to }) => ns >= from && ns < to);
  if (kind === "events") {
    const events = run.history.watchEvents.filter((event) => isOn(member, event));
    const arrivals = Map.groupBy(events, ({ revision }) => revision);
    const puts = requests.filter(({ request, isOk }) => isOk && request.kind === "put");
    const lackedNs = (put, start: number, end: number): number => {
      const arrivalNs = largest((arrivals.get(put.revision) ?? [{ atNs: Infinity }]).map(({ atNs }) => atNs));
      return arrivalNs > start ? Math.min(arrivalNs, end) - put.endNs : 0;
    };
    const timed = puts.filter(({ endNs, span }) => isProof(endNs) && span.phase.loop.kind === "open");
    const owedNs = largest(
      spans.flatMap(({ from, to }) => (to > from ? puts.map((put) => lackedNs(put, from, to)) : [])),
    );
    return {
      hasServed: events.some(({ atNs }) => isProof(atNs)),
      wasAsked: owedNs > 0,
      wasDenied: owedNs >= 200 * MS && run.history.watchers.some((one) => one.member === member),
      latencies: timed.flatMap((put) => (arrivals.get(put.revision) ?? []).map(({ atNs }) => atNs - put.fromNs)),
      errorShare: 0,
      pauseNs: 0,
      behindNs: () => largest(spans.flatMap(({ start, end }) => puts.map((put) => lackedNs(put, start, end)))),
    };
  }
  const all = requests.filter((one) => isOn(member, one) && one.kind === kind);
  const asked = all.filter(({ span }) => spans.includes(span));
  const errors = asked.filter(({ isOk }) => !isOk);
  const own = asked.filter(({ isInherited }) => !isInherited);
  const endsNs = all.flatMap(({ isOk, endNs }) => (isOk ? endNs : [])).sort((a, b) => a - b);
  const gapsNs = spans.flatMap((span) => {
    const marks = [span.start, ...endsNs.filter((ns) => ns > span.start && ns < span.end), span.end];
    const troubled = asked.filter((one) => one.span === span && (!one.isOk || one.endNs - one.fromNs > 500 * MS));
    const isOutage = (from: number, to: number) => troubled.some(({ fromNs, endNs }) => fromNs >= from && endNs <= to);
    return marks
      .slice(1)
      .map((ns, i) => (span.phase.loop.kind === "open" && isOutage(marks[i], ns) ? ns - marks[i] : 0));
  });
  const reads = all.filter(
    ({ isOk, startNs }) => isOk && spans.some(({ start, end }) => startNs >= start && startNs < end),
  );
  const staleNs = (read): number =>
    read.startNs - (run.rises.find(({ revision }) => revision > read.revision)?.atNs ?? Infinity);
  return {
    hasServed: endsNs.some(isProof),
    wasAsked: asked.length > 0,
    wasDenied: errors.length > 0 && errors.length === asked.length,
    latencies: asked.flatMap(({ isOk, fromNs, endNs }) => (isOk ? endNs - fromNs : [])),
    errorShare: own.filter(({ isOk }) => !isOk).length / Math.max(1, own.length),
    // Some request must have failed or waited in the spans themselves for a pause to be theirs.
    hasFailedOrWaited:
      own.some(({ isOk }) => !isOk) ||
      all.some(({ fromNs, endNs }) =>
        spans.some(({ start, end }) => Math.min(end, endNs) - Math.max(start, fromNs) >= 500 * MS),
      ),
    pauseNs: largest(gapsNs),
    behindNs: () => largest(reads.map(staleNs)),
  };
}

/** When each new highest revision was first returned. */
function risesOf({ operations }) {
  const rises = [];
  for (const { endNs, outcome } of operations.toSorted((a, b) => a.endNs - b.endNs))
    if (outcome.response?.revision > (rises.at(-1)?.revision ?? 0))
      rises.push({ atNs: endNs, revision: outcome.response.revision });
  return rises;
}

function assertServed({ kind, medianNs, errorShare, behindNs, members }, clause, truthOn, isPlain: boolean): void {
  const truths = members.map((member) => ({ ...truthOn(member, kind), what: `${kind} on ${member.member}` }));
  for (const { hasServed, latencies, errorShare: share, pauseNs, what } of truths) {
    assert.ok(hasServed, `${what} were never served`);
    if (medianNs !== null) {
      // Writes may have a rare class without a median of its own.
      const [low, high] = (kind === "writes" ? [0.37, 0.63] : [0.45, 0.55]).map((share) => quantile(latencies, share));
      assert.ok(
        high >= 0.74 * medianNs[0] && low <= 1.26 * medianNs[1],
        `the median of ${what} is ${low}, not ${medianNs}`,
      );
    }
    const [least, most] = errorShare === null ? [0, 0.01] : [0.75 * errorShare[0], 1.25 * errorShare[1]];
    assert.ok(share >= least - 1e-9 && share <= most + 1e-9, `${share} of ${what} failed, not ${errorShare}`);
    if (clause.pauseNs !== null)
      assert.ok(pauseNs <= Math.max(500 * MS, clause.pauseNs), `${what} paused for ${pauseNs}`);
  }
  if (!isPlain || !(kind === "events" || kind.endsWith("serializable"))) return;
  const worstNs = largest(truths.map((truth) => truth.behindNs()));
  if (behindNs !== null)
    assert.ok(Math.abs(worstNs - behindNs) <= 0.02 * worstNs, `${kind} were ${worstNs} behind, not ${behindNs}`);
  else if (members.every(({ side }) => side === null) || kind === "events")
    assert.ok(
      worstNs < SECOND + Math.max(500 * MS, clause.pauseNs),
      `${kind} were ${worstNs} behind, which is not said`,
    );
}

/**
 * Asserts every claim about every period of faults, and that nothing that stopped goes unsaid. Returns the clauses. Set
 * `isPlain` if each watcher stays on its member and is owed every event, and no restore reuses revisions.
 */
export function assertTrueToHistory(given, isPlain: boolean) {
  const { samples, verdict, history } = given;
  const leftNs = new Map();
  for (const { kind, member, atNs } of history.events)
    if (kind === "member-removed") leftNs.set(member, atNs);
    else if (kind === "member-added") leftNs.delete(member);
  const run = { ...given, rises: risesOf(history), leftNs };
  const spans = spansOf(run);
  const requests = requestsOf(history, spans);
  const periods = faultPeriodsOf(samples, verdict);
  const kinds = [...new Set(requests.map(({ kind }) => kind)), ...(isPlain ? ["events"] : [])];
  const everyone = [...new Set([...history.header.members, ...requests.map(({ member }) => member)])];
  const deniedNs = new Map();
  const all = periods.flatMap((period) => {
    const own = spans.filter(({ name }) => name === period.summary.name);
    const durationNs = own.reduce((ns, { start, end }) => ns + end - start, 0);
    assert.equal(period.summary.durationNs, durationNs);
    const truthOn = ({ member, side }, kind: string) => {
      const isOnSide = ({ active }) =>
        side === null || active.some(({ hit }) => hit.includes(member)) === (side === "hit");
      return truthOf(run, requests, member, kind, own.filter(isOnSide));
    };
    const clauses = clausesOf(period, periods);
    const { added = [], removed = [] } = period.summary;
    const hasChanged = (member: string): boolean => added.includes(member) || removed.includes(member);
    for (const clause of clauses) {
      // The history does not tell the requests of a workload apart, as its timings do.
      for (const kind of clause.stopped.filter((one) => !isWorkloadSubject(one)))
        for (const member of clause.members) {
          const { hasServed, wasAsked } = truthOn(member, kind);
          assert.ok(wasAsked && !hasServed, `${kind} on ${member.member} did not stop in ${period.summary.name}`);
        }
      const ofMix = clause.served.filter(({ kind }) => !isWorkloadSubject(kind));
      if (clause.pauseNs > 0)
        assert.ok(
          ofMix.some(({ kind, members }) => members.some((member) => truthOn(member, kind).hasFailedOrWaited)),
          `nothing failed or waited in ${period.summary.name}, but a pause is claimed`,
        );
      for (const { member, change } of clause.members) {
        const hasLeft =
          run.leftNs.has(member) &&
          own.some(({ start, end }) => run.leftNs.get(member) >= start && run.leftNs.get(member) < end);
        const exits = own.flatMap(({ end }) => unplannedExitAt(history.events, member, end) ?? []);
        const loss = exits.some(({ crashed }) => crashed) ? "crashed" : "killed";
        const departure = exits.length > 0 ? loss : hasLeft ? "removed" : undefined;
        assert.equal(change === "added" ? undefined : change, departure, `what became of ${member}`);
        if (change !== undefined) assert.equal(clause.pauseNs, null, `${member} was absent for a time`);
      }
      for (const claim of clause.served)
        if (!isWorkloadSubject(claim.kind)) assertServed(claim, clause, truthOn, isPlain);
    }
    // A plan of one member measures no member apart, even if the cluster grows.
    const isPooled = period.groups[0]?.members[0].member === null;
    const denied = (isPooled ? [] : everyone.filter((member) => !hasChanged(member))).flatMap((member) =>
      kinds.flatMap((kind) => {
        const { wasDenied, hasServed } = truthOn({ member, side: null }, kind);
        return wasDenied && !hasServed ? { member, kind } : [];
      }),
    );
    for (const { member, kind } of denied) {
      const isSaid = period.groups.some(
        ({ members, stopped }) => stopped.includes(kind) && members.some((one) => one.member === member),
      );
      assert.ok(isSaid, `${kind} on ${member} stopped in ${period.summary.name}, which is not said`);
    }
    for (const group of period.groups) assertRows(group, own, requests);
    deniedNs.set(period, denied.length * durationNs);
    return clauses;
  });
  assertChoice(periods, deniedNs, samples);
  assertWritePause(samples, requests);
  return all;
}

/** The rows of a group count exactly its members' errors, and no success of theirs took longer than its `max`. */
function assertRows({ members, requests: { classes } }, spans, requests): void {
  const isOwn = ({ member, span }): boolean =>
    spans.includes(span) &&
    members.some(
      (one) =>
        isOn(one.member, { member }) &&
        (one.side === null || span.active.some(({ hit }) => hit.includes(member)) === (one.side === "hit")),
    );
  const own = requests.filter(isOwn);
  const errors = classes.reduce((count, { failed, unknown }) => count + failed + unknown, 0);
  assert.equal(errors, own.filter(({ isOk }) => !isOk).length);
  const maxNs = largest(own.map(({ isOk, fromNs, endNs }) => (isOk ? endNs - fromNs : 0)));
  assert.equal(largest(classes.map(({ latency }) => latency.maxNs ?? 0)), maxNs);
}

/** The sentence is about the longest loss of service, and never about a moment between two heals. */
function assertChoice(periods, deniedNs: Map<unknown, number>, samples): void {
  const leading = leadingPeriodOf(periods, samples);
  if (leading === null) return;
  const stoppedNs =
    leading.groups.reduce((ns, { members, stopped }) => ns + members.length * stopped.length, 0) *
    leading.summary.durationNs;
  const longestNs = largest(periods.map(({ summary }) => summary.durationNs));
  for (const { summary } of periods.filter((period) => deniedNs.get(period) > stoppedNs))
    assert.ok(
      summary.durationNs < longestNs / 5 || summary === baselineOf(samples)?.summary,
      `${summary.name} did more harm than ${leading.summary.name}`,
    );
}

function assertWritePause(samples, requests): void {
  const writes = requests.filter(({ kind, span }) => kind === "writes" && span.phase.loop.kind === "open");
  const { outage } = samples;
  const { writers, isAll } = writePauseOf(outage, samples);
  for (const writer of writers)
    assert.ok(
      writes.some(({ member }) => member === writer),
      `${writer} got no write`,
    );
  if (outage === null) return;
  const during = writes.filter(({ endNs, fromNs }) => endNs > outage.startNs && fromNs < outage.endNs);
  assert.ok(!during.some(({ isOk, endNs }) => isOk && endNs < outage.endNs), "a write succeeded in the pause");
  if (!isAll)
    for (const { member, fromNs } of during)
      assert.ok(writers.includes(member) || fromNs < outage.startNs, `${member} got writes too`);
}
