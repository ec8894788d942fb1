/** Finds a program on the PATH, like `which`. */
import { accessSync, constants, statSync } from "node:fs";
import { delimiter, resolve } from "node:path";

/** The absolute path of the executable `name`, or null if it is not found. */
export function onPath(name: string, environment: NodeJS.ProcessEnv): string | null {
  for (const folder of (environment["PATH"] ?? "").split(delimiter)) {
    const path = resolve(folder, name);
    if (isProgram(path)) return path;
  }
  return null;
}

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
