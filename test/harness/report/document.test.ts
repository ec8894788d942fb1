/** The three renderers of a result document. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { decideOutcome } from "../../../src/harness/model/outcome.ts";
import { resultMarkdown } from "../../../src/harness/report/document/markdown.ts";
import { resultPage } from "../../../src/harness/report/document/page.ts";
import type { ResultDocument, ResultSection } from "../../../src/harness/report/document/result.ts";

function documentOf(sections: readonly ResultSection[], text = "fine"): ResultDocument {
  const outcome = decideOutcome([text], [{ subject: text, kind: "pass", summary: text }]);
  return {
    name: text,
    outcome,
    headline: text,
    json: {},
    sections,
    page: { title: text, provenance: { stores: [{ name: text }], about: text } },
  };
}

test("a user's text stays text in every kind of block", async () => {
  const text = '- "><img src=x>\n@team $x$';
  const blocks = [text, { text, link: text }, { columns: [text], rows: [[text]] }, { facts: [[text, text] as const] }];
  const document = documentOf(
    [
      { title: text, blocks },
      { title: text, folded: true, blocks },
    ],
    text,
  );
  assert.doesNotMatch(await resultPage(document), /<img/);
  assert.doesNotMatch(resultMarkdown(document), /(?<!\\)<img|@team|^(- )?- "/m);
  assert.doesNotMatch(resultMarkdown(documentOf([{ blocks }])), /(?<!\\)\$/);
  assert.doesNotMatch(terminalText(documentOf([{ title: text, blocks: blocks.slice(2) }])), /^@team/m);
});

test("each medium leaves out empty sections and those of other media", async () => {
  const document = documentOf([
    { title: "Empty", blocks: [null, { columns: ["a"], rows: [] }, { facts: [] }] },
    { only: ["terminal"], blocks: ["in terminal"] },
    { only: ["markdown", "page"], blocks: ["in files"] },
  ]);
  assert.equal(stripVTControlCharacters(terminalText(document)), "in terminal\n\nPASS  fine");
  for (const text of [resultMarkdown(document), await resultPage(document)])
    assert.deepEqual(text.match(/Empty|in terminal|in files/g), ["in files"]);
});
