/** Translates the coverage of a build's scripts into the tokens of the server's source that ran. */
import { readFileSync } from "node:fs";
import { SourceMap } from "node:module";
import { dirname, join, relative } from "node:path";
import { partitionPoint } from "../../../src/base/partition-point.ts";
import { type Position, sourcePosition } from "../../../src/env/node/source-positions.ts";
import type { Coverage } from "./coverage.ts";
import type { Mutation } from "./mutation.ts";
import { SERVER_FOLDER } from "./server-source.ts";
import type { Region } from "./syntax.ts";

export interface Reached {
  region(region: Pick<Region, "file" | "start" | "end">): boolean;
  line(place: Pick<Mutation, "file" | "line">): boolean;
}

interface Source {
  readonly file: string;
  readonly text: string;
  /** The offset of each line, and then the length of the text. */
  readonly lineStarts: readonly number[];
}

interface Token {
  readonly scriptOffset: number;
  readonly source: Source;
  readonly sourceOffset: number;
}

/** A token with which an expression or a statement can begin, after any spaces. */
const TOKEN = /( *)([\w$#]+|[[{"'`/])/g;
/** How the bundler respells a token. */
const SPELLINGS = new Map([
  ["void", /^[uv]/],
  ["var", /^[cl]/],
  ["'", /^["']/],
]);

export class SourceCoverage {
  readonly #root: string;
  readonly #sources = new Map<string, Source>();
  readonly #tokens = new Map<string, readonly Token[]>();

  constructor(root: string) {
    this.#root = root;
  }

  /** A part of the source is reached if any of its tokens ran, in any script. */
  reached(coverage: Coverage): Reached {
    const flags = new Map<string, Uint8Array>();
    for (const [script, spans] of Object.entries(coverage)) {
      if (!this.#tokens.has(script)) this.#tokens.set(script, this.#tokensOf(join(this.#root, script)));
      for (const { scriptOffset, source, sourceOffset } of this.#tokens.get(script) ?? []) {
        const span = spans[partitionPoint(spans, ([, end]) => end <= scriptOffset)];
        if (span === undefined || span[0] > scriptOffset) continue;
        const ran = flags.get(source.file) ?? new Uint8Array(source.text.length);
        ran[sourceOffset] = 1;
        flags.set(source.file, ran);
      }
    }
    const region: Reached["region"] = ({ file, start, end }) =>
      flags.get(file)?.subarray(start, end).includes(1) ?? false;
    const line: Reached["line"] = (place) => {
      const { file, lineStarts } = this.#source(join(this.#root, place.file));
      return region({ file, start: lineStarts[place.line - 1], end: lineStarts[place.line] });
    };
    return { region, line };
  }

  #tokensOf(script: string): readonly Token[] {
    const locate = script.endsWith(".bundle.js") ? sourcePosition : locatorOf(script);
    const tokens: Token[] = [];
    let lineStart = 0;
    for (const [line, text] of readFileSync(script, "utf8").split("\n").entries()) {
      for (const { 1: spaces, 2: token, index } of isComment(text) ? [] : text.matchAll(TOKEN)) {
        const column = index + spaces.length;
        // The bundler maps a statement from the spaces before it.
        const origin =
          this.#originOf(token, locate({ file: script, line, column: index })) ??
          this.#originOf(token, locate({ file: script, line, column }));
        if (origin !== null) tokens.push({ scriptOffset: lineStart + column, ...origin });
      }
      lineStart += text.length + 1;
    }
    return tokens;
  }

  /** Null unless the server has the token there: positions between mappings are extrapolated, and may be wrong. */
  #originOf(token: string, { file, line, column }: Position): Omit<Token, "scriptOffset"> | null {
    if (!file.startsWith(`${this.#root}/${SERVER_FOLDER}/`)) return null;
    const source = this.#source(file);
    const sourceOffset = source.lineStarts[line] + column;
    const found = source.text.slice(sourceOffset, sourceOffset + token.length);
    return isSameToken(token, found) ? { source, sourceOffset } : null;
  }

  #source(path: string): Source {
    const known = this.#sources.get(path);
    if (known !== undefined) return known;
    const text = readFileSync(path, "utf8");
    const lineStarts = [0, ...[...text.matchAll(/\n/g)].map(({ index }) => index + 1), text.length];
    const source = { file: relative(this.#root, path), text, lineStarts };
    this.#sources.set(path, source);
    return source;
  }
}

function isComment(line: string): boolean {
  return /^\s*(\/\/|\/\*\*|\*[ /])/.test(line);
}

/** The bundler also rewrites numbers, and appends digits to names that clash. */
function isSameToken(token: string, source: string): boolean {
  const spelling = /^\d/.test(token) ? /^\d/ : SPELLINGS.get(token);
  return spelling?.test(source) ?? source.startsWith(token.replace(/\d+$/, ""));
}

/** For the modules that etcdctl-ts loads outside its bundle to restore a backup. */
function locatorOf(script: string): (position: Position) => Position {
  const map = new SourceMap(JSON.parse(readFileSync(`${script}.map`, "utf8")));
  return (position) => {
    const entry = map.findEntry(position.line, position.column);
    if (entry.generatedLine !== position.line) return position;
    const column = entry.originalColumn + position.column - entry.generatedColumn;
    return { file: join(dirname(script), entry.originalSource), line: entry.originalLine, column };
  };
}
