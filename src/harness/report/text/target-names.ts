/**
 * Short names for targets that are written with a path, such as "ts=…/rc1" for "ts=/home/ci/builds/rc1". They are put
 * in when a result is shown, because JSON, histories and the results of child processes identify a target by its text.
 */

import { shellWords } from "../../../base/shell-word.ts";
import { withFields, withItems } from "../../model/copy-on-write.ts";
import type { SuiteRun } from "../../model/suite-run.ts";
import { redact } from "../../secrets/known.ts";

/** A target's kind, as in "ts=" or "etcd@git:", its path, and a revision, whose slashes are not those of folders. */
const PARTS = /^([^/=:]*[=:])?([^#]*)(.*)$/s;
/** A name that saves fewer characters, as for "etcd=./bin/etcd", is not worth a line that explains it. */
const SAVED_MIN = 5;
/** The names that would fit every build of etcd. */
const GENERIC_NAME = /^etcd=…\/(?:bin\/)?etcd(?:\+|$)/;
/** The fields that hold what users paste or programs read: commands, entries for a suite file, links and JSON. */
const VERBATIM_FIELDS = ["command", "shrinkCommand", "bisect", "details", "footer", "link", "report", "markup", "json"];
/** Where a command or an option to paste begins within a line of prose. */
const COMMAND_START = /\brepeat: |--targets? |`--against /;

export class TargetNames {
  /** The short names, by target. */
  readonly #names = new Map<string, string>();
  readonly #pattern: RegExp;

  /** Each name keeps as much of the end of its path as tells it from the other `targets`. */
  constructor(targets: readonly string[]) {
    const distinct = [...new Set(targets)];
    const uses = new Map<string, number>();
    for (const name of distinct.flatMap(candidateNames)) uses.set(name, (uses.get(name) ?? 0) + 1);
    for (const target of distinct) {
      const name = candidateNames(target).find((candidate) => uses.get(candidate) === 1) ?? target;
      if (target.length - name.length >= SAVED_MIN) this.#names.set(target, name);
    }
    const longestFirst = distinct.toSorted((a, b) => b.length - a.length);
    const literals = longestFirst.map(RegExp.escape);
    this.#pattern = new RegExp(`(?<![\\w./=-])(?:${literals.join("|")})(?![\\w/-]|\\.\\w)`, "g");
  }

  /** Each short name with the target that it stands for. */
  get legend(): readonly (readonly [name: string, target: string])[] {
    return [...this.#names].map(([target, name]) => [name, target]);
  }

  /** A text or plain data with the short names. Commands keep whole targets, so that they still run. */
  shorten<Value>(value: Value): Value {
    return this.#names.size === 0 ? value : (this.#copy(value) as Value);
  }

  #copy(value: unknown): unknown {
    if (typeof value === "string")
      return value.search(this.#pattern) < 0 ? value : value.replaceAll(/.+/g, (line) => this.#shortenLine(line));
    if (Array.isArray(value)) return withItems(value, (item) => this.#copy(item));
    if (typeof value !== "object" || value === null || Object.getPrototypeOf(value) !== Object.prototype) return value;
    return withFields(value, String, (field, key) => (VERBATIM_FIELDS.includes(key) ? field : this.#copy(field)));
  }

  #shortenLine(line: string): string {
    const proseEnd = COMMAND_START.exec(line)?.index ?? line.length;
    const prose = line.slice(0, proseEnd).replaceAll(this.#pattern, (target) => this.#names.get(target) ?? target);
    return prose + line.slice(proseEnd);
  }
}

/** The names that a target could get, the shortest first. */
function candidateNames(target: string): readonly string[] {
  // The end of a URL does not name a store, and a secret that was cut could no longer be redacted.
  if (target.includes("://") || redact(target) !== target) return [];
  const [, kind = "", path = "", revision = ""] = PARTS.exec(target) ?? [];
  const segments = path.split("/").filter((segment) => segment !== "");
  return segments
    .map((_, i) => `${kind}…/${segments.slice(-i - 1).join("/")}${revision}`)
    .filter((name) => !GENERIC_NAME.test(name));
}

/** The targets of a suite run, and the previous build of its comparisons, which only their commands record. */
export function targetsOfSuiteRun({ runs }: Pick<SuiteRun, "runs">): readonly string[] {
  return runs.flatMap(({ part, target, command }) => {
    const words = part === "compare" ? (shellWords(command) ?? []) : [];
    const against = words[words.indexOf("compare") + 1];
    return against === undefined ? [target] : [target, against];
  });
}
