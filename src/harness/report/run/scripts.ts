/** Packs the data of a page's script, and writes the Content Security Policy that allows only that script. */
import { gzipSync } from "node:zlib";

/** The prelude of every page's script: `json` parses a data element, and `unpack` reverses `packed`. */
export const UNPACKING = `  const json = (id) => JSON.parse(document.getElementById(id).textContent);
  const unpack = async (base64) => {
    const bytes = Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));
    const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
    return new Response(stream).text();
  };
`;

export function packed(text: string): string {
  return gzipSync(text, { level: 9 }).toString("base64");
}
