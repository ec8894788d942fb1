/** The records around a finding are the same whether their lines are parsed at once or only if they are selected. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { gzipSync } from "node:zlib";
import { stepOf } from "../../../src/harness/checks/steps.ts";
import {
  OTHERS_MAX,
  RELATED_MAX,
  readOperations,
  readSurroundings,
} from "../../../src/harness/report/run/incidents/surroundings.ts";
import { RUN_FILES } from "../../../src/harness/stored/run-files.ts";
import { temporaryFolder } from "../../support/resources.ts";

const HEADER = { type: "history", version: 1, run: "run", members: ["n1"], initialRevision: 1, watchers: 1 };
const KEYS = ["plain", 'with "quotes"', "other"];

/** A put and its event every 4 ms, for 16 s. One put in a hundred has a rare key. */
const RECORDS = Array.from({ length: 4000 }, (_, id) => {
  const key = id % 100 === 7 ? "rare" : KEYS[id % KEYS.length];
  const [startNs, endNs, revision, value] = [id * 4e6, id * 4e6 + 1e6, id + 2, `${id}`];
  const [request, outcome] = [
    { kind: "put", key, value },
    { kind: "ok", response: { kind: "put", revision } },
  ];
  return [
    { type: "operation", id, client: 1, member: "n1", phase: "steady", request, startNs, endNs, outcome },
    {
      type: "event",
      watcher: 1,
      member: "n1",
      atNs: endNs,
      kind: "put",
      key,
      value,
      revision,
      version: 1,
      createRevision: revision,
    },
  ];
}).flat();

async function selectedAmong(t: TestContext, records: readonly object[]) {
  const folder = temporaryFolder(t);
  const lines = [HEADER, ...records].map((record) => `${JSON.stringify(record)}\n`);
  writeFileSync(join(folder, RUN_FILES.history), gzipSync(lines.join("")));
  const operations = [...(await readOperations(folder, new Set([1207, 2400, 2401]))).values()];
  const subjects = operations.map((record) => ({ steps: [stepOf(record)], keys: [record.request.key] }));
  return (await readSurroundings(folder, subjects)).map(({ related, others }) => [related.take(), others.take()]);
}

test("the order of a line's fields does not change which records are selected", async (t) => {
  const selected = await selectedAmong(t, RECORDS);
  assert.deepEqual(
    selected.map((groups) => groups.map(({ items }) => items.length)),
    [49, RELATED_MAX, RELATED_MAX].map((related) => [related, OTHERS_MAX]),
  );
  const withTypeLast = RECORDS.map(({ type, ...fields }) => ({ ...fields, type }));
  assert.deepEqual(selected, await selectedAmong(t, withTypeLast));
});
