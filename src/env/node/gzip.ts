/** gzip decompression with a bound on its output. */
import { gunzipSync } from "node:zlib";

/** Null when the result would exceed `maxBytes`; decompression stops there. Throws for input that is not gzip. */
export function gunzip(bytes: Uint8Array, maxBytes: number): Uint8Array | null {
  try {
    return gunzipSync(bytes, { maxOutputLength: maxBytes });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ERR_BUFFER_TOO_LARGE") return null;
    throw error;
  }
}
