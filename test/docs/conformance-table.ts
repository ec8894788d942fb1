/**
 * Renews the table in docs/results/stores.md from a run of `faultline conformance`:
 * `npm run program -- docs/conformance-table`. Needs root, Go, Debian's etcd and PostgreSQL. Given the files of earlier
 * runs with `--json`, it uses those instead.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { ROWS } from "../../src/harness/conformance/catalogue.ts";
import type { ConformanceResult, TargetConformance } from "../../src/harness/conformance/conformance.ts";
import { cellText } from "../../src/harness/conformance/matrix.ts";
import { NEWEST_ETCD } from "../../src/harness/model/newest-etcd.ts";
import { faultline } from "../support/faultline.ts";
import { markdownTable } from "./markdown.ts";
import "../support/no-downloads.ts";

const PAGE = "docs/results/stores.md";
const TARGETS = ["etcd@3.4.23", `etcd@${NEWEST_ETCD}`, "ts", "kine", "kine-postgres", "grpc-proxy"];
const OPTIONS = ["--power-loss", "--duration", "1s", "--json"];
const GENERATED = /(?<=<!-- generated: conformance -->\n).*?(?=<!-- end -->)/s;

/** A store's verdicts, and the rows that it gets wrong. */
function verdictsOf({ target, description, verdicts, rows }: TargetConformance): string {
  const wrong = rows
    .filter(({ status }) => status === "wrong")
    .map((row) => cellText(row).replace("wrong", `\`${row.id}\``));
  const lines = [
    ...verdicts.map(({ summary }) => summary),
    ...(wrong.length > 0 ? [`wrong: ${wrong.join(", ")}`] : []),
  ];
  return [`- **${target}** (${description})`, ...lines.map((line) => `  - ${line}`)].join("\n");
}

/** The number of supported rows, by group and store. */
function groupTable(stores: readonly TargetConformance[]): string {
  const groupOf = ({ id }: { readonly id: string }): string => id.slice(0, id.indexOf("."));
  const countOf = (rows: TargetConformance["rows"], group: string): string => {
    if (rows.length === 0) return "n/a";
    const { length } = rows.filter(({ status }) => status === "supported");
    return rows.length === ROWS.filter((row) => groupOf(row) === group).length
      ? `${length}`
      : `${length} of ${rows.length}`;
  };
  const lines = [...new Set(ROWS.map(groupOf))].map((group) => [
    group,
    ROWS.filter((row) => groupOf(row) === group).length,
    ...stores.map(({ rows }) =>
      countOf(
        rows.filter((row) => groupOf(row) === group),
        group,
      ),
    ),
  ]);
  const head = ["group", "rows", ...stores.map(({ target }) => target)];
  return `The number of supported rows, of those that apply to the store:\n\n${markdownTable(head, lines)}`;
}

const files = process.argv.slice(2);
const outputs =
  files.length > 0
    ? files.map((file) => readFileSync(file, "utf8"))
    : [(await faultline("conformance", "--target", TARGETS.join(","), ...OPTIONS)).stdout];
const results = outputs.map((text) => JSON.parse(text) as ConformanceResult);
const targets = results.flatMap((result) => result.targets ?? []);
const errors = results.flatMap(({ outcome }) => outcome.reasons.filter(({ durationMs }) => durationMs === undefined));
assert.deepEqual(
  targets.map(({ target }) => target),
  TARGETS,
  errors.map(({ summary }) => summary).join("\n"),
);
writeFileSync(
  PAGE,
  readFileSync(PAGE, "utf8").replace(GENERATED, () =>
    [...targets.map(verdictsOf), "", groupTable(targets), ""].join("\n"),
  ),
);
