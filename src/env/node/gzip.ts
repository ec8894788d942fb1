/** gzip decompression with a bound on its output. */
import { gunzipSync } from "node:zlib";

/**
 * Decompresses `bytes`. Stops and returns null if the result would exceed `maxBytes`. Throws for input that is not
 * gzip.
 */
export function gunzip(bytes: Uint8Array, maxBytes: number): Uint8Array | null {
  try {
    return gunzipSync(bytes, { maxOutputLength: maxBytes });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ERR_BUFFER_TOO_LARGE") return null;
    throw error;
  }
}
