/** Checks that the fencing tokens of each lock grow from holder to holder. */

import { findingOf } from "../../checks/findings.ts";
import type { CheckKind } from "../../checks/kind.ts";
import type { Span } from "../../metrics/intervals.ts";
import { formatTimestamp, plural } from "../../model/format.ts";
import type { Finding } from "../../model/verdict.ts";
import { type LockHold, locksOf } from "../metrics/locks.ts";
import type { Leads } from "../model/checks.ts";
import { appCheck, exceeds, holdDoubts, holdStep, ledText } from "./kind.ts";
import { StepDownReasons, stepDownNs } from "./step-down.ts";

export const APP_FENCING: CheckKind = appCheck({
  name: "app-fencing",
  label: "Fencing tokens",
  description: "The fencing tokens of an application's holders grow in the order of acquisition.",
  requires: ["leads.token", ({ leads }) => leads?.token !== undefined],
  check(history) {
    const { app, records, events, hostStalls } = history;
    const leads = app.leads as Leads;
    const delayNs = leads.outputDelayMs * 1e6;
    const reasons = new StepDownReasons(history);
    const locks = locksOf(records, events);
    const doubts = holdDoubts(
      records,
      locks.flatMap(({ holds }) => holds),
    );
    const warnings: string[] = [];
    const stepDowns: string[] = [];
    const findings: Finding[] = [];
    const stalled: Span[] = [];
    let tokens = 0;
    for (const lock of locks) {
      const owners = new Map<bigint, LockHold>();
      let highest: bigint | null = null;
      for (const hold of lock.holds) {
        const { instance, token: printed = "", text: line, atNs } = hold.acquired;
        if (!/^(\d+|0x[0-9a-f]+)$/i.test(printed)) {
          doubts.push(`${instance} printed no exact integer as its token in "${line}"`);
          continue;
        }
        const token = BigInt(printed);
        const owner = owners.get(token) ?? hold;
        owners.set(token, owner);
        if (highest === null || token > highest) highest = token;
        const isShared = owner.acquired.instance !== instance;
        if (token === highest && !isShared) continue;
        const other = isShared ? owner : (owners.get(highest) as LockHold);
        const text = `${instance} ${ledText(lock)} with token ${token} at ${formatTimestamp(atNs)}, after ${other.acquired.instance} with token ${other.acquired.token}`;
        // A pause or a delayed response can make a correct instance announce a hold that is already over. Without such
        // a reason, only its line can have been late.
        const overtaken = { startNs: other.startNs, endNs: atNs };
        const reason = reasons.find(lock, overtaken, hold);
        const whyUnknown = reasons.whyUnknown(atNs);
        const isOwedTime = reason !== null || whyUnknown !== null;
        const lateness = [
          isOwedTime ? "no" : exceeds(overtaken, delayNs, hostStalls),
          ...hold.acting.map((span) => exceeds(span, stepDownNs(leads, span.startNs, [hold]) + delayNs, hostStalls)),
        ];
        const found = { class: isShared ? "reused token" : "token regression", text, atNs };
        if (isShared || lateness.includes("yes")) findings.push(findingOf(found, holdStep(hold), holdStep(other)));
        else if (lateness.includes("stalled")) stalled.push(hold);
        else if (reason !== null) stepDowns.push(`${text}, for no longer than the time allowed to step down.`);
        else if (atNs - other.startNs <= delayNs) warnings.push(`${text}, which late output can explain.`);
        else doubts.push(`${text}, and whether a lease had ended is unknown: ${whyUnknown}`);
      }
      tokens += owners.size;
    }
    const arose = locks.some(({ holds }) => holds.length > 1);
    const situations = [{ tests: "fencing", needs: "a second hold of the lock", arose }];
    const summary = plural(tokens, "token");
    return { summary, checked: tokens, findings, warnings, stepDowns, doubts, stalled, situations };
  },
});
