/** Which of the diverged members is the odd one, and what a finding says had happened to it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { divergenceLines } from "../../../src/harness/model/divergence.ts";
import { divergenceFigure } from "../../../src/harness/report/run/incidents/divergence.ts";
import { diagnosedRun, event, found, logLine, type Part, pause, step } from "./runs.ts";

function byMember<Value>(values: readonly Value[]): Record<string, Value> {
  return Object.fromEntries(values.map((value, i) => [`n${i + 1}`, value]));
}

function hashes(...values: (string | null)[]): Part[] {
  return [event(31, "observed", { check: "hashes", members: byMember(values) }), found(31, "hashes")];
}

function revisions(values: readonly number[], fields: object = {}): Part[] {
  const final = event(30, "converged", { revisions: byMember(values), unserved: {}, ...fields });
  return [final, found(30, "converged/diverged members")];
}

function kill(at: number, member: string, fault = "kill"): Part[] {
  return [event(at, "fault-injected", { fault, members: [member] }), event(at + 0.5, "member-started", { member })];
}

function diagnosisOf(...parts: (Part | Part[])[]) {
  return diagnosedRun(parts.flat()).diagnoses[0];
}

function titleOf(...parts: (Part | Part[])[]): string | undefined {
  return diagnosisOf(...parts).title;
}

test("the odd members are those outside a majority", () => {
  assert.equal(titleOf(hashes("a", "b", "a")), "n2 diverged from n1 and n3");
  assert.equal(titleOf(revisions([9, 9, 12])), "n3 diverged from n1 and n2");
  assert.equal(titleOf(hashes("a", "b", "a", "c", "a")), "n2 and n4 diverged from n1, n3 and n5");
  assert.equal(titleOf(hashes("a", null, "b"), revisions([9, 9, 5])), "n3 diverged from n1 and n2");
});

test("without a majority, no member is the odd one", () => {
  for (const [parts, names] of [
    [hashes("a", "b"), "n1 and n2"],
    [hashes("a", "b", "c"), "n1, n2 and n3"],
    [hashes("a", "a", "b", "b"), "n1, n2, n3 and n4"],
    [hashes("a, compacted at 2", "b, compacted at 2", "a, compacted at 1"), "n1 and n2"],
    [[...hashes("a", "b", "c"), ...revisions([9, 9, 5])], "n1, n2 and n3"],
  ])
    assert.equal(titleOf(parts), `${names} diverged, and no majority of them agrees`);
});

test("a member that may only lag has not diverged", () => {
  for (const fields of [{ unserved: { n3: "reads" } }, { unserved: undefined }, { needed: 9 }])
    assert.equal(diagnosisOf(revisions([9, 9, 5], fields)).divergence, undefined);
  assert.equal(diagnosisOf(revisions([9, 9, -1])).divergence, undefined);
});

test("the only member that kept an acknowledged change is not the odd one", () => {
  const values = byMember(["present", "absent", "absent"]);
  const mismatches = [{ section: "users", entry: "user a", values, expected: { values: ["present"] } }];
  const title = titleOf(event(9, "metadata-compared", { mismatches }), found(9, "converged/diverged auth store"));
  assert.equal(title, "n2 and n3 diverged from n1");
});

test("a majority is doubted if all of it has restarted since the odd member did", () => {
  const textAfter = (...members: string[]) => {
    const kills = members.flatMap((member, i) => kill(3 + i, member));
    return divergenceLines(diagnosisOf(kills, revisions([9, 5, 5])).divergence).join("\n");
  };
  assert.match(textAfter("n2", "n3"), /majority may be wrong: n2 and n3 .* than n1/);
  assert.match(textAfter("n1", "n2", "n3"), /majority may be wrong/);
  for (const members of [[], ["n2"], ["n2", "n1", "n3"]]) assert.doesNotMatch(textAfter(...members), /majority/);
  const together = diagnosisOf(kill(3, "n1"), kill(3.01, "n2"), kill(3.02, "n3"), revisions([9, 5, 5]));
  assert.doesNotMatch(divergenceLines(together.divergence).join(), /majority/);
});

test("a blamed request from before ten kills keeps the stored cause, but the finding is about the killed member", () => {
  const kills = Array.from({ length: 10 }, (_, i) => kill(5 + i, "n3", `kill-${i + 1}`)).flat();
  const blamed = found(2, "linearizable/duplicate revision", step(20, { member: "n3" }));
  const others = [...kill(18, "n2"), ...pause(22, "n3"), found(3, "linearizable/wrong value", step(1))];
  const { cause, title, divergence } = diagnosisOf(kills, blamed, others, hashes("a", "a", "b"));
  assert.equal(cause, "wrong state in normal operation");
  assert.equal(title, "n3 diverged from n1 and n2 after kill-10 and a restart");
  const lines = divergenceLines(divergence);
  assert.equal(lines[1], "What last happened to n3 before this showed at 20.000 s (10 faults in all):");
  assert.match(lines.at(-2), /\(n3, 20\.000 s\)/);
});

test("a snapshot is named only if the odd member applied it", () => {
  const after = (member: string) =>
    titleOf(pause(1, "n3"), logLine(5, "applying snapshot", {}, member), hashes("a", "a", "b"));
  assert.equal(after("n3"), "n3 diverged from n1 and n2 after a snapshot");
  assert.equal(after("n2"), "n3 diverged from n1 and n2 after pause");
});

test("a wrong state after faults is not called normal operation, even if the members agree", () => {
  const wrong = [found(8, "lists/failed write applied"), found(9, "linearizable/lost write")];
  assert.equal(titleOf(kill(3, "n1"), wrong), "wrong state after kill and a restart");
  assert.equal(titleOf(kill(3, "n2"), wrong), "wrong state");
  assert.equal(titleOf(wrong), undefined);
});

test("the picture keeps a fault's name as text", () => {
  const { divergence } = diagnosisOf(kill(3, "n3", "<img>"), hashes("a", "a", "b"));
  const { markup } = divergenceFigure("members", divergence);
  assert.match(markup, /&(lt|#60);img/);
  assert.doesNotMatch(markup, /<img>/);
});
