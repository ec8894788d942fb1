/** Searches on the test's own thread, at once and without a time limit. */
import type { SearchLines } from "../../../src/harness/apps/history/arrivals.ts";
import { LineSearches, type ViewMatch } from "../../../src/harness/apps/history/matches.ts";
import type { View } from "../../../src/harness/apps/model/checks.ts";
import { type Batch, type Found, Searcher, type TimeLimit } from "../../../src/harness/patterns/search.ts";

const searcher = new Searcher();

export const UNLIMITED: TimeLimit = (_id, _lines, work) => {
  work();
  return true;
};

export function searchInline({ searches }: Pick<Batch, "searches">, limit: TimeLimit = UNLIMITED): readonly Found[] {
  return searches.map((search) => searcher.search(search, limit));
}

/** What a recorder needs besides its clock. */
export const INLINE: { readonly search: SearchLines; readonly onTimedOut: () => void } = {
  search: (batch, done) => done(searchInline(batch)),
  onTimedOut: () => undefined,
};

export function viewMatchOf(view: View, text: string): ViewMatch {
  const wantsHint = { leads: false, view: true };
  const searches = new LineSearches({ name: "w", view }, [{ text, process: null, wantsHint }]);
  return searches.matchedLines(searchInline(searches))[0]?.view as ViewMatch;
}
