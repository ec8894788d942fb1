/** Locates this package's files for image builds. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { ImageError } from "./images/model.ts";

/** The folder that holds the compiled src/, which is dist/ in a package. */
export const DIST_DIR: string = join(import.meta.dirname, "..", "..", "..", "..");

/**
 * The nearest ancestor of `DIST_DIR` that holds docker/Dockerfile: a checkout or the installed package. Throws
 * `ImageError`.
 */
export function packageRoot(): string {
  for (let folder = DIST_DIR; ; folder = dirname(folder)) {
    if (existsSync(join(folder, "docker", "Dockerfile"))) return folder;
    if (folder === dirname(folder)) throw new ImageError("docker/Dockerfile is missing: reinstall faultline");
  }
}
