/** Tests that every relative link in the README and docs leads to an existing file and heading. */
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { pageFiles } from "./markdown.ts";

const withoutCodeBlocks = (text: string): string => text.replace(/^ *(`{3,}|~{3,}).*\n[\s\S]*?^ *\1$/gm, "");

/** The anchors that GitHub generates for a page's headings. A repeated heading gets the suffix -1, -2 and so on. */
function anchorsOf(text: string): readonly string[] {
  const slugs = [...withoutCodeBlocks(text).matchAll(/^#{1,6} +(.+)$/gm)].map(([, heading = ""]) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-"),
  );
  return slugs.map((slug, i) => {
    const earlier = slugs.slice(0, i).filter((other) => other === slug).length;
    return earlier === 0 ? slug : `${slug}-${earlier}`;
  });
}

/** Returns the relative links in `text`, the content of `file`, that do not resolve. */
function brokenLinks(file: string, text: string): readonly string[] {
  const prose = withoutCodeBlocks(text).replace(/`[^`\n]*`/g, "");
  const links = [...prose.matchAll(/\]\(([^)\s]+)[^)]*\)/g)].map(([, link = ""]) => link);
  return links.filter((link) => {
    if (/^[a-z]+:/.test(link)) return false;
    const [path = "", anchor] = link.split("#");
    const target = path === "" ? file : join(dirname(file), path);
    if (!existsSync(target)) return true;
    return anchor !== undefined && !anchorsOf(path === "" ? text : readFileSync(target, "utf8")).includes(anchor);
  });
}

test("every relative link and anchor in the docs resolves", () => {
  const broken = pageFiles().flatMap((file) =>
    brokenLinks(file, readFileSync(file, "utf8")).map((link) => `${file}: ${link}`),
  );
  assert.deepEqual(broken, []);
});

test("the README links to every page", () => {
  const readme = readFileSync("README.md", "utf8");
  const unlinked = pageFiles().filter((file) => file !== "README.md" && !readme.includes(`](${file})`));
  assert.deepEqual(unlinked, []);
});

test("missing files and headings are detected, and code is ignored", () => {
  const text = [
    "## 1. The `run` command",
    "## Twice",
    "## Twice",
    "[a](#1-the-run-command) [b](#twice-1) [c](checks.md#exit-codes) [d](../LICENSE) [e](https://example.com/#x)",
    "[f](missing.md) [`g`](checks.md#missing) ![h](missing.png) [i](#comment) `[j](inline.md)`",
    "```sh\n# comment\n[k](block.md)\n```",
  ].join("\n");
  assert.deepEqual(brokenLinks("docs/plans.md", text), ["missing.md", "checks.md#missing", "missing.png", "#comment"]);
});
