/** A one-line change of the server's source. */
import assert from "node:assert/strict";

export interface Mutation {
  /** Relative to the package's root. */
  readonly file: string;
  /** Counts from 1. */
  readonly line: number;
  /** The whole line, without and with the change. */
  readonly before: string;
  readonly after: string;
}

export function placeOf({ file, line }: Pick<Mutation, "file" | "line">): string {
  return `${file}:${line}`;
}

/** Applies mutations of one file to its text. Throws if a line is not the one that was drawn. */
export function mutated(text: string, mutations: readonly Mutation[]): string {
  const lines = text.split("\n");
  for (const mutation of mutations) {
    assert.equal(lines[mutation.line - 1], mutation.before, `${placeOf(mutation)} has changed since the draw`);
    lines[mutation.line - 1] = mutation.after;
  }
  return lines.join("\n");
}
