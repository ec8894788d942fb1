/** How a source target is written: `NAME@git:DIR` for a working tree, and `NAME@git:DIR#REVISION` for a commit. */
import type { GitSource } from "../../model/plan.ts";

const SOURCE_TARGET = /^(?:etcd|ts)@git:/;
/** git would read a revision that starts with a dash as an option. */
const LOCATION = /^([^#\p{Cc}]+)(?:#([^-\p{Cc}]\P{Cc}*))?$/u;

/** Whether `text` names source code to build, whether or not the rest of it is valid. */
export function isSourceTarget(text: string): boolean {
  return SOURCE_TARGET.test(text);
}

/** Parses a source target without its suffixes. Returns null if it is invalid, or another form of target. */
export function parseSource(text: string): GitSource | null {
  if (!isSourceTarget(text)) return null;
  const [, repository, revision] = LOCATION.exec(text.replace(SOURCE_TARGET, "")) ?? [];
  if (repository === undefined || repository.includes("://")) return null;
  return { kind: "git", repository, ...(revision !== undefined && { revision }) };
}

/** Explains why `parseSource` rejected `text`. Returns null if it is another form of target. */
export function whyNotSource(text: string): string | null {
  const [prefix] = SOURCE_TARGET.exec(text) ?? [];
  if (prefix === undefined) return null;
  return `${JSON.stringify(text)} must name a clone on this machine, as in ${prefix}DIR or ${prefix}DIR#REVISION`;
}

export function formatSource(name: string, { repository, revision }: GitSource): string {
  return `${name}@git:${repository}${revision === undefined ? "" : `#${revision}`}`;
}
