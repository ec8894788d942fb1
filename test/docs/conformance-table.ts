/**
 * Renews the table in docs/results/stores.md from a run of `faultline conformance`: `npm run generate:conformance`.
 * Needs root, Go, Debian's etcd and PostgreSQL. Given the files of earlier runs with `--json`, it uses those instead.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import type { ConformanceResult } from "../../src/harness/conformance/conformance.ts";
import { matrixMarkdown } from "../../src/harness/conformance/matrix.ts";
import { faultline } from "../support/faultline.ts";

const PAGE = "docs/results/stores.md";
const TARGETS = ["etcd@3.4.23", "etcd@3.7.5", "ts", "kine", "kine-postgres", "grpc-proxy"];
const OPTIONS = ["--power-loss", "--duration", "1s", "--json"];
const GENERATED = /(?<=<!-- generated: conformance -->\n).*?(?=<!-- end -->)/s;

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
  readFileSync(PAGE, "utf8").replace(GENERATED, () => `${matrixMarkdown(targets)}\n`),
);
