/** Tests that every link in the README and docs, and every citation of a page in the code, has a target. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, relative } from "node:path";
import { test } from "node:test";
import { filesUnder } from "../../src/bundle/files.ts";
import { brokenLinks, brokenLinksIn, resolves } from "./links.ts";
import { pageFiles } from "./markdown.ts";

/** A page's path, optionally followed by a quoted heading or by the numbers of design decisions. */
const CITATION = /\b(docs\/[\w/-]+\.md)(?:, "([A-Z][^"]*)"|((?:, D\d+)+))?/g;

/** Returns the citations in a source file that name a missing page, heading or decision. */
function brokenCitations(source: string): readonly string[] {
  const unwrapped = source.replace(/\n\s*(?:\*|\/\/|#) /g, " ");
  return [...unwrapped.matchAll(CITATION)].flatMap(([citation, file = "", heading, decisions = ""]) => {
    if (!existsSync(file)) return [citation];
    const page = readFileSync(file, "utf8");
    const cited =
      heading === undefined ? (decisions.match(/D\d+/g) ?? []).map((id) => `| ${id} |`) : [`# ${heading}\n`];
    return cited.every((text) => page.includes(text)) ? [] : [citation];
  });
}

test("every relative link and anchor in the docs resolves", () => {
  assert.deepEqual(brokenLinksIn(pageFiles()), []);
});

test("every link in the descriptions of the JSON schemas resolves", () => {
  const schemas = filesUnder(".", "dist/src/schemas").map((file) => readFileSync(file, "utf8"));
  // The descriptions are written for the generated reference, in which only those of faults link to their own page.
  const links = [...schemas.join().matchAll(/\]\(([\w./-]*(?:\.md|#)[\w#-]*)\)/g)].map(([, link = ""]) =>
    join("docs/reference", link.replace(/^#/, "faults.md#")),
  );
  assert.ok(links.length > 0);
  assert.deepEqual(
    links.filter((link) => !resolves(link)),
    [],
  );
});

test("every page, heading and decision that code, plans and scripts cite exists", () => {
  const files = ["src", "test", "workloads", "docker", ".ci", ".github", "docs/recipes"]
    .flatMap((root) => readdirSync(root, { recursive: true, encoding: "utf8" }).map((name) => join(root, name)))
    .filter(
      (file) => file !== "test/docs/links.test.ts" && !file.includes("/node_modules/") && statSync(file).isFile(),
    );
  const broken = files.flatMap((file) => brokenCitations(readFileSync(file, "utf8")).map((text) => `${file}: ${text}`));
  assert.deepEqual(broken, []);
});

test("a citation of a missing page, heading or decision is detected, also across lines", () => {
  const page = "docs/internals/decisions.md";
  assert.deepEqual(brokenCitations(`(${page}, D1, D2), ${page}, "Startup" and ${page}.`), []);
  assert.deepEqual(brokenCitations(`docs/gone.md; (${page}, D1,\n * D99); ${page}, "Gone"`), [
    "docs/gone.md",
    `${page}, D1, D99`,
    `${page}, "Gone"`,
  ]);
});

test("the indexes of the manual and of the internals link to every page that has not moved", () => {
  const pages = pageFiles().filter((file) => file.startsWith("docs/") && !file.endsWith("README.md"));
  const unlinked = pages.filter((file) => {
    if (readFileSync(file, "utf8").includes("\n\nThis page has moved to [")) return false;
    const folder = file.startsWith("docs/internals/") ? "docs/internals" : "docs";
    return !readFileSync(join(folder, "README.md"), "utf8").includes(`](${relative(folder, file)})`);
  });
  assert.deepEqual(unlinked, []);
});

test("missing files and headings are detected, and code is ignored", () => {
  const text = [
    "## 1. The `run` command",
    "## Twice",
    "## Twice",
    "[a](#1-the-run-command) [b](#twice-1) [c](checks.md#liveness) [d](../../LICENSE) [e](https://example.com/#x)",
    "[f](missing.md) [`g`](checks.md#missing) ![h](missing.png) [i](#comment) `[j](inline.md)`",
    '<img alt="m" src="missing.webp"> [n](../guide) [o](../guide#folder)',
    "[p]: defined.md",
    "```sh\n# comment\n[k](block.md)\n```",
  ].join("\n");
  assert.deepEqual(brokenLinks("docs/reference/plans.md", text), [
    "missing.md",
    "checks.md#missing",
    "missing.png",
    "#comment",
    "missing.webp",
    "../guide#folder",
    "defined.md",
  ]);
});

test("a link that leaves the root is broken, even if its target exists", () => {
  assert.deepEqual(brokenLinks("guide/plans.md", "[a](../README.md) [b](../../README.md)", "docs"), [
    "../../README.md",
  ]);
});
