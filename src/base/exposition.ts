/** Parses Prometheus's text format. */

interface Series {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

const LINE = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})?[ \t]+(\S+)(?:[ \t]+\S+)?\s*$/;
const LABEL = /(\w{1,100})="([^"\\]*(?:\\.[^"\\]*)*)"/g;
/** No line of etcd's comes near this. Longer ones are skipped, which bounds the time of the patterns above. */
const LINE_MAX = 2000;

/** One reading of /metrics. Comments, malformed lines and values that no count can have are skipped. */
export class Exposition {
  readonly #series = new Map<string, Series[]>();

  /** Takes only the metrics whose names start with one of `prefixes`. One pass skips all others cheaply. */
  constructor(text: string, prefixes: readonly string[] = [""]) {
    for (const [, line = ""] of `\n${text}`.matchAll(new RegExp(`\\n((?:${prefixes.join("|")}).*)`, "g"))) {
      const [, name, labels = "", written] = (line.length <= LINE_MAX && LINE.exec(line)) || [];
      const value = Number(written);
      if (name === undefined || !(value >= 0 && value <= Number.MAX_SAFE_INTEGER)) continue;
      const all = this.#series.get(name) ?? [];
      all.push({ labels: Object.fromEntries([...labels.matchAll(LABEL)].map(([, key, one]) => [key, one])), value });
      this.#series.set(name, all);
    }
  }

  has(name: string): boolean {
    return this.#series.has(name);
  }

  /** The sum of all series of a metric; undefined if there is none. */
  get(name: string): number | undefined {
    return this.has(name) ? this.sum(name) : undefined;
  }

  /** The sum of the series that have these labels; 0 if there is none. */
  sum(name: string, labels: Series["labels"] = {}): number {
    const fits = (one: Series): boolean => Object.entries(labels).every(([key, text]) => one.labels[key] === text);
    return (this.#series.get(name) ?? []).reduce((total, one) => total + (fits(one) ? one.value : 0), 0);
  }

  /** The distinct values of a label. */
  values(name: string, label: string): readonly string[] {
    return [...new Set((this.#series.get(name) ?? []).flatMap(({ labels }) => labels[label] ?? []))];
  }
}
