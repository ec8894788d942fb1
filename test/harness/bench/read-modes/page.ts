/** Renders the report of a read-modes benchmark. */
import { readModesDocument } from "../../../../src/harness/bench/read-modes/document.ts";
import type { ReadModesResult } from "../../../../src/harness/bench/read-modes/series.ts";
import { resultPage } from "../../../../src/harness/report/document/page.ts";

export const readModesReport = (result: ReadModesResult): Promise<string> =>
  resultPage(readModesDocument(result, "faultline bench", "out"));
