/** Checks the responses to the fault `admin`. Requests that got none are the concern of liveness/admin.ts. */

import { sum } from "../../base/sum.ts";
import { ADMIN_RULES, type AdminRule, adminFailureText, RULE_METRICS } from "../model/admin.ts";
import { plural } from "../model/format.ts";
import type { Plan } from "../model/plan.ts";
import type { AnomalyClass } from "../policy/anomaly-classes.ts";
import { WHOLE_HISTORY } from "./epochs/epoch.ts";
import { Findings } from "./findings.ts";
import type { CheckKind } from "./kind.ts";

const CLASSES: Readonly<Record<AdminRule, AnomalyClass>> = { Refused: "missing refusal", Unchanged: "changed member" };

export const ADMIN_RESPONSES: CheckKind = {
  name: "admin",
  label: "Administrative requests",
  description: "Invalid administrative requests are refused, and MemberUpdate promotes no learner.",
  whenEmpty: "No invalid request or member update got a response",
  rules: ADMIN_RULES,
  whyNotApplicable: (plan) =>
    sends(plan, "invalid") || (sends(plan, "member-update") && addsLearner(plan))
      ? null
      : "requires the fault admin with the requests `invalid`, or with `member-update` beside a fault that adds a learner",
  needsEvents: true,
  checksEpochs: true,
  check({ events }, { epoch = WHOLE_HISTORY }) {
    const violations = events.filter((event) => event.kind === "admin-violation");
    const reported = (epoch.carried ?? 0) as number;
    epoch.carry(violations.length);
    const findings = new Findings(events);
    for (const [request, own] of Map.groupBy(violations.slice(reported), (violation) => violation.request)) {
      const first = own[0] as (typeof violations)[number];
      const { rule, atNs } = first;
      const member = [...new Set(own.map((violation) => violation.member))].sort().join(", ");
      const text = `${rule}: ${adminFailureText({ ...first, member })}`;
      findings.addFinding({
        text,
        operations: [],
        atNs,
        rule,
        class: CLASSES[rule],
        shape: request,
        count: own.length,
      });
    }
    const metrics = events.flatMap((event) => (event.kind === "fault-measured" ? event.figures : []));
    const total = (wanted: string): number => sum(metrics.flatMap(({ name, value }) => (name === wanted ? value : [])));
    const scope = `${plural(total(RULE_METRICS.Refused), "invalid request")} and ${plural(total(RULE_METRICS.Unchanged), "member update")}`;
    const summary = violations.length === 0 ? `Correct responses to ${scope}.` : `Wrong responses among ${scope}.`;
    const notExercised = ADMIN_RULES.filter((rule) => total(RULE_METRICS[rule]) === 0);
    const checked = sum(ADMIN_RULES.map((rule) => total(RULE_METRICS[rule])));
    const result = findings.result(ADMIN_RESPONSES, checked, "valid", summary);
    return notExercised.length === 0 ? result : { ...result, notExercised };
  },
};

function sends({ faults }: Plan, group: string): boolean {
  return faults.some(({ fault }) => fault.kind === "admin" && lists(fault["requests"], group));
}

function addsLearner({ faults }: Plan): boolean {
  return faults.some(({ fault }) => fault["learner"] === true || lists(fault["steps"], "add-learner"));
}

function lists(setting: unknown, value: string): boolean {
  return Array.isArray(setting) && setting.includes(value);
}
