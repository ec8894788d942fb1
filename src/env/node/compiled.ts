/**
 * Finds the build's output for a module. Node can run a test straight from the source, but the scripts of pages and
 * threads, the programs and the bundled libraries exist only in dist/src.
 */

/** The URL of the compiled form of the module at `moduleUrl`, which is that URL itself if the module is compiled. */
export function compiledUrl(moduleUrl: string): string {
  return moduleUrl.replace(/^(.*)\/src\/(.*)\.ts$/, "$1/dist/src/$2.js");
}
