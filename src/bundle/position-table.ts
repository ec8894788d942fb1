/** Converts a bundle's source map to the table that env/node/source-positions.ts searches. */
import { encodePositions, type Mapping } from "../env/node/source-positions.ts";

const BASE64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
const DIGITS = Uint8Array.from({ length: 128 }, (_, code) => BASE64.indexOf(String.fromCharCode(code)));
const CONTINUES = 32;

/** The fields of a source map (ECMA-426) that locate code. */
export interface SourceMap {
  readonly sources: readonly string[];
  readonly mappings: string;
}

export function positionTable({ sources, mappings }: SourceMap): Uint8Array {
  const kept: Mapping[] = [];
  let [source, sourceLine, sourceColumn] = [0, 0, 0];
  for (const [line, segments] of mappings.split(";").entries()) {
    let column = 0;
    for (const segment of segments.split(",")) {
      const deltas = decodeVlq(segment);
      column += deltas[0] ?? 0;
      if (deltas.length < 4) continue;
      source += deltas[1] as number;
      sourceLine += deltas[2] as number;
      sourceColumn += deltas[3] as number;
      // Most segments only continue the previous one, which a lookup can work out.
      const last = kept.at(-1);
      const isSameLine = last?.line === line && last.source === source && last.sourceLine === sourceLine;
      if (isSameLine && sourceColumn - last.sourceColumn === column - last.column) continue;
      kept.push({ line, column, source, sourceLine, sourceColumn });
    }
  }
  return encodePositions(sources, kept);
}

function decodeVlq(text: string): readonly number[] {
  const numbers: number[] = [];
  for (let at = 0, value = 0, shift = 0; at < text.length; at++) {
    const digit = DIGITS[text.charCodeAt(at)] as number;
    value |= (digit % CONTINUES) << shift;
    shift += 5;
    if (digit >= CONTINUES) continue;
    // The lowest bit is the sign.
    numbers.push(value & 1 ? -(value >>> 1) : value >>> 1);
    value = shift = 0;
  }
  return numbers;
}
