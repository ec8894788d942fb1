/** Reads the Go files in go/, which the build copies to dist. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

/** `path` is relative to that folder. */
export function readGoFile(path: string): string {
  return readFileSync(join(import.meta.dirname, "go", path), "utf8");
}
