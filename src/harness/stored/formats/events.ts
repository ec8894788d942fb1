/** The formats of the lines of events.jsonl and apps.jsonl.gz. */

import { z } from "zod";
import type { AppRecord } from "../../apps/model/checks.ts";
import { END_CAUSES, TRAFFIC_KINDS } from "../../apps/model/traffic.ts";
import { ADMIN_RULES } from "../../model/admin.ts";
import { EXPLAINABLE_ERRORS, EXPLAINABLE_EXITS, LINK_EFFECTS, STANDINGS } from "../../model/consequence.ts";
import { AUDIT_PARTS, type FaultMetric, POWER_LOSSES, STOP_CAUSES } from "../../model/events.ts";
import { COMPARED_SECTIONS } from "../../model/metadata.ts";
import type { StoredEvent } from "../upgrade/causes.ts";
import { type Format, format, number, text, texts } from "./format.ts";
import { WINDOW } from "./shared.ts";

const event = z.object({ atNs: number });
const ofMember = event.extend({ member: text });
const ofFault = event.extend({ fault: text });
const exit = { code: number.nullable(), signal: text.nullable(), planned: z.boolean() };
/** A plugin in JavaScript may have recorded any other unit, which is shown as a count. */
const unit = text.nullish() as z.ZodType<FaultMetric["unit"]>;
/** A plugin may also have logged or measured a value of any type, which `typedEvent` converts. */
const anyValue: z.ZodType = z.unknown().optional();
const progressing = z.literal(true).optional();
const errors = z.array(z.enum(EXPLAINABLE_ERRORS));
const exits = z.array(z.enum(EXPLAINABLE_EXITS));
const links = z.object({
  effect: z.enum(LINK_EFFECTS),
  receivers: z.record(text, texts),
  delayMs: number.optional(),
  minDelayMs: number.optional(),
});
const consequence = z
  .object({
    demands: z.enum(["floor", "nothing"]),
    members: texts,
    promise: z.object({ role: text, isServing: z.boolean(), mayLose: number }),
    impaired: texts,
    links,
    clients: texts,
    errors,
    errorsDuringCalls: errors,
    awaitsCalls: z.literal(true),
    exits,
  })
  .partial();
const ofSection = z.object({ section: z.enum(COMPARED_SECTIONS) });
const expected = z.object({ values: texts, grantedNs: number.optional() });

export const EVENT: Format<StoredEvent> = format(
  z.discriminatedUnion("kind", [
    event.extend({ kind: z.enum(["phase-started", "phase-ended", "slice-started", "slice-ended"]), phase: text }),
    ofMember.extend({ kind: z.literal("member-started"), pid: number, downSinceNs: number.optional() }),
    ofMember.extend({
      kind: z.literal("member-exited"),
      ...exit,
      crashed: z.boolean(),
      reason: text.optional(),
      refusal: text.optional(),
    }),
    ofMember.extend({
      kind: z.literal("member-refused"),
      fault: text.optional(),
      reason: text.optional(),
      uptimeNs: number.optional(),
    }),
    ofMember.extend({ kind: z.literal("failure-logged"), signature: text, lines: texts }),
    event.extend({ kind: z.literal("log-unchecked"), reason: text }),
    event.extend({ kind: z.literal("log-empty"), role: text, members: texts }),
    event.extend({ kind: z.literal("pattern-timed-out"), app: text, key: text, pattern: text }),
    event.extend({ kind: z.literal("log-warning"), text }),
    ofMember.extend({ kind: z.literal("stop-timed-out"), afterNs: number }),
    ofMember.extend({ kind: z.literal("goroutines-dumped") }),
    ofMember.extend({ kind: z.literal("leader"), term: number, isProbed: z.literal(true).optional() }),
    ofMember.extend({ kind: z.literal("election"), term: number }),
    ofMember.extend({ kind: z.literal("snapshot-sent"), to: text.optional() }),
    ofMember.extend({ kind: z.literal("member-added"), isLearner: z.boolean() }),
    ofMember.extend({ kind: z.enum(["member-promoted", "member-removed"]) }),
    ofMember.extend({ kind: z.literal("member-replaced"), formerId: text, memberId: text }),
    ofFault.extend({
      kind: z.literal("fault-injected"),
      members: texts,
      description: text,
      onlyDelays: z.boolean().optional(),
      pauses: z.literal(true).optional(),
      powerLoss: z.enum(POWER_LOSSES).optional(),
      consequence: consequence.optional(),
      placedNs: number.optional(),
    }),
    ofFault.extend({ kind: z.literal("calls-started") }),
    ofFault.extend({ kind: z.literal("calls-ended"), mayContinue: z.literal(true).optional() }),
    ofFault.extend({
      kind: z.literal("fault-stepped"),
      member: text,
      standing: z.enum(STANDINGS),
      isDrained: z.literal(true).optional(),
    }),
    event.extend({ kind: z.literal("caught-up"), members: texts }),
    ofFault.extend({
      kind: z.literal("fault-unproven"),
      sinceNs: number.optional(),
      cause: z.enum(["not-injected", "no-effect", "no-data", "restart-timeout", "membership-timeout"]).optional(),
      reason: text,
    }),
    ofFault.extend({ kind: z.literal("fault-healed"), sinceNs: number.optional(), silenceNs: number.optional() }),
    ofFault.extend({ kind: z.literal("fault-unhealed"), reason: text }),
    ofFault.extend({ kind: z.literal("alarm-disarmed"), roomBelowBytes: number, isKept: z.literal(true).optional() }),
    ofFault.extend({
      kind: z.literal("fault-measured"),
      figures: z.array(z.object({ name: text, value: anyValue as z.ZodType<number>, unit, warning: text.optional() })),
    }),
    ofFault.extend({
      kind: z.literal("admin-unserved"),
      member: text,
      method: text,
      isError: z.literal(true).optional(),
      waitedNs: z.number(),
      reason: text,
    }),
    ofFault.extend({ kind: z.literal("backup-corrupt"), member: text, bytes: number }),
    ofFault.extend({ kind: z.literal("admin-violation"), member: text, rule: z.enum(ADMIN_RULES), request: text }),
    ofFault.extend({ kind: z.literal("lock-sites"), sites: texts }),
    ofFault.extend({ kind: z.literal("round-trips"), when: WINDOW, membersNs: z.record(text, number.nullable()) }),
    event.extend({ kind: z.literal("cluster-lost"), sinceNs: number.optional() }),
    event.extend({
      kind: z.literal("cluster-restored"),
      revision: number,
      lostWrites: number,
      lostRevisions: number,
      downtimeNs: number,
    }),
    event.extend({ kind: z.literal("interrupted"), signal: z.enum(["SIGHUP", "SIGINT", "SIGTERM"]) }),
    event.extend({
      kind: z.literal("converged"),
      converged: z.boolean(),
      revisions: z.record(text, number),
      needed: number.optional(),
      unserved: z.record(text, z.enum(["reads", "writes"])).optional(),
      frequentReason: text.optional(),
      wasRefused: z.boolean().optional(),
      waitedNs: number.optional(),
      progressing,
    }),
    event.extend({
      kind: z.literal("check-denied"),
      check: text,
      reason: text,
      isDefault: z.boolean(),
      cause: z.literal("missing-call").optional(),
    }),
    event.extend({
      kind: z.literal("observed"),
      check: text,
      members: z.record(text, text.nullable()),
      text,
      isConstant: z.literal(true).optional(),
    }),
    event.extend({
      kind: z.literal("preloaded"),
      startNs: z.number(),
      keys: z.number(),
      failure: text.optional(),
    }),
    event.extend({
      kind: z.literal("metadata-compared"),
      isFinal: z.boolean(),
      sections: z.array(ofSection.shape.section),
      restart: z.object({ method: text, change: text.optional(), killed: text, stopped: text }).optional(),
      mismatches: z.array(
        ofSection.extend({ entry: text, values: z.record(text, text), expected: expected.optional() }),
      ),
      skipped: z.array(ofSection.extend({ reason: text })),
      unread: z.array(ofSection.extend({ member: text, reason: text })),
    }),
    event.extend({ kind: z.literal("audited"), part: z.enum(AUDIT_PARTS), startNs: number }),
    event.extend({ kind: z.literal("audit-skipped"), part: z.enum(AUDIT_PARTS) }),
    event.extend({ kind: z.literal("watchers-waited"), caughtUp: z.boolean(), progressing }),
    event.extend({ kind: z.literal("leases-revoked"), counts: z.record(text, number) }),
    event.extend({ kind: z.literal("relist-started"), apiServers: number }),
    event.extend({
      kind: z.literal("relist-ended"),
      apiServers: number,
      laterLists: number.optional(),
      completed: number,
      stoppedNs: number.optional(),
    }),
    event.extend({ kind: z.literal("list-unanswered"), member: text }),
    event.extend({ kind: z.literal("lists-timed-out"), timeouts: number, lists: number }),
    event.extend({
      kind: z.literal("recovery-probed"),
      startNs: number,
      members: texts,
      shapes: texts,
      failures: z.array(
        z.object({
          shape: text,
          member: text,
          reason: text,
          frequentReason: text.optional(),
          successes: number.optional(),
          key: text.optional(),
        }),
      ),
      lastErrorNs: number.optional(),
      finalRevision: number.optional(),
      noSpaceErrors: number.optional(),
      dbBytes: number.optional(),
      latency: z
        .object({
          continuedNs: number,
          degradationNs: number.optional(),
          slowdowns: z.array(z.object({ subject: text, beforeNs: number, afterNs: number })),
        })
        .optional(),
    }),
    event.extend({
      kind: z.literal("health-probed"),
      startNs: number,
      members: texts,
      mismatches: z.array(
        z.object({
          member: text,
          path: text.optional(),
          isHealthy: z.boolean(),
          reason: text,
          hasTimedOut: z.boolean(),
          isAlarmUnknown: z.literal(true).optional(),
        }),
      ),
      excused: z.array(z.object({ member: text, excuse: z.enum(["alarm", "login"]) })).optional(),
    }),
    event.extend({
      kind: z.literal("ended-early"),
      cause: z.enum(["limit", "quota", "flag", "pattern", ...STOP_CAUSES]),
      reason: text,
    }),
    event.extend({ kind: z.literal("test-event"), text, endNs: number.optional() }),
    event.extend({
      kind: z.literal("test-ended"),
      test: text,
      ending: z.enum(["skipped", "expected-failure", "not-failed"]).optional(),
      error: z.object({ message: text, stack: texts }).optional(),
    }),
    event.extend({ kind: z.literal("harness-broke"), reason: text }),
    event.extend({ kind: z.literal("note"), text: anyValue as z.ZodType<string> }),
  ]),
);

const ofApp = event.extend({ app: text });
const ofInstance = ofApp.extend({ instance: text });
const ending = ofInstance.extend({ by: z.enum(END_CAUSES), earliestNs: number });
const difference = z.object({
  key: text,
  viewed: text.nullable(),
  viewedNs: number.nullable(),
  stored: text.nullable(),
  hint: text.optional(),
});
const viewLag = z.object({ key: text, state: z.enum(["behind", "diverged"]), startNs: number, endNs: number });
const viewChanges = z.object({
  cuts: z.array(z.object({ fault: text, during: z.boolean(), after: z.boolean() })),
  afterAll: z.boolean(),
});

export const APP_RECORD: Format<AppRecord> = format(
  z.discriminatedUnion("kind", [
    ofInstance.extend({ kind: z.enum(["started", "paused", "resumed", "dropped"]) }),
    ofInstance.extend({ kind: z.literal("exited"), ...exit }),
    ofInstance.extend({ kind: z.literal("lease-revoked"), ttlMs: number, lease: text.optional() }),
    ofInstance.extend({ kind: z.literal("line"), text }),
    ofInstance.extend({
      kind: z.literal("released"),
      text,
      lock: text.optional(),
      probeFailed: z.literal(true).optional(),
    }),
    ofInstance.extend({ kind: z.literal("acquired"), text, token: text.optional(), lock: text.optional() }),
    ofInstance.extend({
      kind: z.literal("compared"),
      startNs: number,
      keys: number,
      stale: number,
      moving: number,
      differences: z.array(difference),
      changes: viewChanges.optional(),
    }),
    ofInstance.extend({ kind: z.literal("lag-measured"), lags: z.array(viewLag), isComplete: z.boolean() }),
    ofInstance.extend({ kind: z.literal("watch-compacted"), fault: text }),
    ofInstance.extend({ kind: z.literal("hold-probed"), startNs: number, endNs: number, lock: text.optional() }),
    ofInstance.extend({ kind: z.enum(["not-compared", "not-probed"]), reason: text }),
    ofInstance.extend({ kind: z.literal("tapped") }),
    ofInstance.extend({ kind: z.literal("connected"), member: text }),
    ofInstance.extend({ kind: z.literal("unobserved"), reason: text }),
    ofInstance.extend({ kind: z.literal("contact"), traffic: z.enum(TRAFFIC_KINDS) }),
    ofInstance.extend({ kind: z.literal("lease-granted"), lease: text, ttlMs: number }),
    ending.extend({
      kind: z.literal("lease-ended"),
      lease: text,
      ttlMs: number,
      renewedNs: number,
      keepaliveNs: number.optional(),
    }),
    ofInstance.extend({ kind: z.literal("asked"), key: text }),
    ofInstance.extend({
      kind: z.literal("key-owned"),
      key: text,
      lease: text.nullable(),
      asked: z.boolean(),
      revision: number.nullable(),
    }),
    ending.extend({ kind: z.literal("key-removed"), key: text, revision: number.nullable() }),
    ofInstance.extend({ kind: z.literal("watch-opened"), watch: number, key: text, rangeEnd: text }),
    ofInstance.extend({ kind: z.literal("watch-closed"), watch: number }),
    ofApp.extend({ kind: z.literal("key"), key: text, value: text.nullable(), revision: number }),
    ofApp.extend({
      kind: z.literal("verified"),
      startNs: number,
      code: number.nullable(),
      output: text,
      of: text.optional(),
    }),
    ofApp.extend({
      kind: z.literal("ended"),
      omitted: number,
      whyNoHold: text.optional(),
      revision: number.optional(),
    }),
  ]),
);
