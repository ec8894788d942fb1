/** Parses Prometheus's text format. */
import { getOrAdd } from "./get-or-add.ts";

export interface Series {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
  /** When the value was sampled, in milliseconds since the epoch. Most exporters leave it out. */
  readonly timestampMs: number | null;
}

const LINE = /^[a-zA-Z_:][\w:]*(?:\{(.*)\})?[ \t]+(\S+)(?:[ \t]+(\S+))?\s*$/;
const LABEL = /(\w{1,100})="([^"\\]*(?:\\.[^"\\]*)*)"/g;
/** No line of etcd's comes near this. Longer ones are skipped, which bounds the time of the patterns above. */
const LINE_MAX = 2000;

/**
 * One reading of /metrics. Comments, malformed lines and values that no count can have are skipped. A metric is parsed
 * when it is first asked for, because most never are.
 */
export class Exposition {
  readonly #series = new Map<string, readonly Series[]>();
  #read: (name: string) => readonly Series[];

  /** Takes only the metrics whose names start with one of `prefixes`. One pass skips all others cheaply. */
  constructor(text: string, prefixes: readonly string[] = [""]) {
    const lines = new Map<string, string[]>();
    const wanted = new RegExp(`\\n(?=${prefixes.join("|")})(([\\w:]+).*)`, "g");
    for (const [, line = "", name = ""] of `\n${text}`.matchAll(wanted)) getOrAdd(lines, name, () => []).push(line);
    this.#read = (name) => lines.get(name)?.flatMap(parseSeries) ?? [];
  }

  has(name: string): boolean {
    return this.#all(name).length > 0;
  }

  /** The sum of all series of a metric; undefined if there is none. */
  get(name: string): number | undefined {
    return this.has(name) ? this.sum(name) : undefined;
  }

  /** The sum of the series that have these labels; 0 if there is none. */
  sum(name: string, labels: Series["labels"] = {}): number {
    return this.series(name, labels).reduce((total, { value }) => total + value, 0);
  }

  /** The series of a metric that have these labels. */
  series(name: string, labels: Series["labels"] = {}): readonly Series[] {
    const wanted = Object.entries(labels);
    return this.#all(name).filter((series) => wanted.every(([key, text]) => series.labels[key] === text));
  }

  /** The part of this reading that has these labels. */
  where(labels: Series["labels"]): Exposition {
    const part = new Exposition("");
    part.#read = (name) => this.series(name, labels);
    return part;
  }

  /** The distinct values of a label. */
  values(name: string, label: string): readonly string[] {
    return [...new Set(this.#all(name).flatMap(({ labels }) => labels[label] ?? []))];
  }

  #all(name: string): readonly Series[] {
    return getOrAdd(this.#series, name, () => this.#read(name));
  }
}

function parseSeries(line: string): Series | [] {
  const [, labels = "", written, timestamp = ""] = (line.length <= LINE_MAX && LINE.exec(line)) || [];
  const value = Number(written);
  if (!(value >= 0 && value <= Number.MAX_SAFE_INTEGER)) return [];
  return {
    labels: Object.fromEntries([...labels.matchAll(LABEL)].map(([, key, one]) => [key, one])),
    value,
    timestampMs: /^\d{12,14}$/.test(timestamp) ? Number(timestamp) : null,
  };
}
