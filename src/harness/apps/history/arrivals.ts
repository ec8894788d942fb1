/**
 * Keeps what is observed of one application in its order of arrival, while another thread searches its lines. An exit
 * or a change of the store thus waits for the lines before it, and each is handled with the time at which it arrived.
 */
import { type Batch, type Found, type Pattern, UNSEARCHED } from "../../patterns/search.ts";
import type { AppChecks } from "../model/checks.ts";
import { LINE_COST_BYTES } from "./lines.ts";
import { type Line, LineSearches, type MatchedLine } from "./matches.ts";

/** Calls `done` once, with a result for each search. */
export type SearchLines = (batch: Batch, done: (found: readonly Found[]) => void) => void;

interface Arrival {
  readonly atNs: number;
  readonly lines: readonly Line[];
  readonly handle: (atNs: number, lines: readonly MatchedLine[]) => void;
}

interface ArrivalBatch {
  readonly arrivals: Arrival[];
  readonly searches: LineSearches;
}

interface ArrivalOptions {
  readonly app: AppChecks & { readonly name: string };
  readonly search: SearchLines;
  /** Beyond this backlog, everything that waits is handled at once, and its lines count as not searched. */
  readonly backlogBytes: number;
  /** Called for each batch that lacks the results of this pattern, before its lines are handled. */
  readonly onTimedOut: (pattern: Pattern) => void;
}

export class Arrivals {
  readonly #options: ArrivalOptions;
  /** Null unless a batch is being searched. It has no arrivals if they could not wait for the results. */
  #sent: ArrivalBatch | null = null;
  #waiting: Arrival[] = [];
  #waitingBytes = 0;

  constructor(options: ArrivalOptions) {
    this.#options = options;
  }

  /** Calls `handle` at once, unless these lines or earlier ones have yet to be searched. */
  add(arrival: Arrival): void {
    if (this.#sent === null && arrival.lines.length === 0) {
      arrival.handle(arrival.atNs, []);
      return;
    }
    this.#waiting.push(arrival);
    this.#waitingBytes += arrival.lines.reduce((sum, { text }) => sum + text.length + LINE_COST_BYTES, LINE_COST_BYTES);
    if (this.#sent === null) this.#send();
    else if (this.#waitingBytes > this.#options.backlogBytes) {
      for (const { arrivals, searches } of [this.#sent, this.#take()]) handleAll(arrivals.splice(0), searches);
    }
  }

  #take(): ArrivalBatch {
    const arrivals = this.#waiting;
    [this.#waiting, this.#waitingBytes] = [[], 0];
    const lines = arrivals.flatMap((arrival) => arrival.lines);
    return { arrivals, searches: new LineSearches(this.#options.app, lines) };
  }

  #send(): void {
    const { search, onTimedOut } = this.#options;
    this.#sent = this.#take();
    const { arrivals, searches } = this.#sent;
    const done = (found: readonly Found[]): void => {
      for (const { timedOut } of found) timedOut.forEach(onTimedOut);
      handleAll(arrivals.splice(0), searches, found);
      this.#sent = null;
      if (this.#waiting.length > 0) this.#send();
    };
    const spanMs = ((arrivals.at(-1) as Arrival).atNs - (arrivals[0] as Arrival).atNs) / 1e6;
    if (searches.searches.length === 0) done([]);
    else search({ searches: searches.searches, spanMs }, done);
  }
}

function handleAll(
  arrivals: readonly Arrival[],
  searches: LineSearches,
  found: readonly Found[] = searches.searches.map(() => UNSEARCHED),
): void {
  const matched = searches.matchedLines(found);
  let start = 0;
  for (const { atNs, lines, handle } of arrivals) {
    handle(atNs, matched.slice(start, start + lines.length));
    start += lines.length;
  }
}
