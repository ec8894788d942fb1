/** Runs the worked history of docs/internals/checker.md, so that the page cannot drift from the checker. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { compareWithModel } from "../../src/harness/checks/analysis.ts";
import { Operations } from "../../src/harness/history/operations.ts";
import { WatchEvents } from "../../src/harness/history/watch-events.ts";
import type { OperationRecord } from "../../src/harness/model/history.ts";
import { HistoryBuilder, kv } from "../harness/checks/builder.ts";
import { checkOne } from "../harness/checks/check-one.ts";

const PAGE = readFileSync("docs/internals/checker.md", "utf8");

/** The cells of the table whose first column has this heading. */
function table(page: string, heading: string): string[][] {
  const [, , ...rows] =
    page
      .slice(page.indexOf(`\n| ${heading} |`) + 1)
      .split("\n\n")[0]
      ?.split("\n") ?? [];
  return rows.map((row) => row.slice(2, -2).split(" | "));
}

function workedHistory(page: string): OperationRecord[] {
  const history = new HistoryBuilder();
  for (const [client, times = "", request = "", response = ""] of table(page, "client")) {
    const where = { client: Number(client), at: times.split("-").map(Number) as [number, number] };
    const [method, key = "", , value = ""] = request.split(" ");
    const field = (name: string): number => Number(new RegExp(`${name} (\\d+)`).exec(response)?.[1]);
    const read = kv(response.split(",")[0] as string, field("mod"), field("version"), field("create"));
    if (method === "get") history.get(key, read, field("revision"), where);
    else history.put(key, value, response === "timeout" ? "unknown" : field("revision"), where);
  }
  return history.operations.map((one) =>
    one.outcome.kind === "unknown" ? { ...one, outcome: { kind: "unknown", reason: "timeout" } } : one,
  );
}

test("the worked history passes, with the pins, the need and the log that the page gives", () => {
  const records = workedHistory(PAGE);
  assert.equal(checkOne("linearizable", { operations: records }).verdict, "valid");
  const operations = Operations.of(records);
  const header = { type: "history", version: 1, run: "", members: [], initialRevision: 1 } as const;
  const { history, gaps } = compareWithModel(
    {
      header: { ...header, watchers: 0, watchEventsLost: 0 },
      operations,
      watchEvents: WatchEvents.of([], operations.texts),
      watchers: [],
      leases: [],
      events: [],
    },
    {
      checks: ["linearizable"],
      budgetFor: () => ({ steps: 1000, expired: () => false }),
      unrecorded: { anyTime: false, faults: [], isShared: false },
    },
  ).replay;
  assert.deepEqual(gaps.observed.pinned, [5]);
  const needs = [...gaps.timelines.values()].flatMap(({ key, needs: own }) =>
    own.map(({ count, from, to }) => ({ key: key.name, count, from, to })),
  );
  assert.deepEqual(needs, [{ key: "x", count: 1, from: 2, to: 4 }]);
  const log = history.store.log.map(({ modRevision, key, value, writer }) => [
    `${modRevision}`,
    `${key.name} = ${value}`,
    `${records[writer]?.client}`,
  ]);
  assert.deepEqual(log, table(PAGE, "revision"));
});

test("with version 4, the worked history fails with the finding that the page quotes", () => {
  const operations = workedHistory(PAGE.replace("mod 5, version 3", "mod 5, version 4"));
  const { verdict, findings } = checkOne("linearizable", { operations });
  assert.equal(verdict, "invalid");
  assert.deepEqual(
    findings.map(({ text }) => text),
    [/```\n(.*)\n```/.exec(PAGE)?.[1]],
  );
});
