/** Locates the JSON Schemas that ship with the package, and points editors to them. */
import { dirname, join, relative, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { PACKAGE_FOLDER } from "../../harness/host/package.ts";

/** The path of the schema that `faultline schema NAME` prints. */
export function schemaFile(name: string): string {
  return join(PACKAGE_FOLDER, "dist", "src", "schemas", `${name}.json`);
}

/**
 * The comment that tells the YAML language server the schema of `file`, which is null if its place is unknown. If both
 * are in the folder `project`, the path is relative, so that it holds in every checkout.
 */
export function schemaComment(schema: string, file: string | null, project: string): string {
  const isInProject = (path: string): boolean => !relative(project, resolve(project, path)).startsWith("../");
  const isShared = file !== null && isInProject(file) && isInProject(schema);
  const path = isShared ? relative(dirname(resolve(project, file)), schema) : null;
  // A space would end the reference, and only a URL can escape one.
  const reference = path !== null && /^[\w./@+-]+$/.test(path) ? path : pathToFileURL(schema).href;
  return `# yaml-language-server: $schema=${reference}`;
}
