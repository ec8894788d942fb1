/** Bundles a page's script from compiled modules, and packs its data. */

import { readFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { compiledUrl } from "../../../env/node/compiled.ts";
import { redact } from "../../secrets/known.ts";

const IMPORT = /^import \{([^}]*)\} from "([^"]+)";$/gm;
const EXPORT = /^export (?=(?:const|function|class) (\w+))/gm;
const COMMENT_OR_INDENT = /^ *(?:\/\*\*[\s\S]*?\*\/|\/\/.*)\n?|^ +/gm;

/** A value as compressed JSON in base64, which `unpack` reverses in the page. No later step could redact it. */
export function packed(value: object): string {
  return gzipSync(JSON.stringify(redact(value)), { level: 9 }).toString("base64");
}

/** The script of a page without plots, which opens a collapsed section when a link leads to it. */
export function foldScript(): string {
  return plotScript(new URL("./browser/without-plots.js", compiledUrl(import.meta.url)));
}

/**
 * The script that makes plots interactive, or one whose `entry` module imports it. The modules may use only named
 * imports and exported declarations.
 */
export function plotScript(entry: URL = new URL("./browser/main.js", compiledUrl(import.meta.url))): string {
  const names = new Map<string, string>();
  let script = "";
  const add = (url: URL): string => {
    const known = names.get(url.href);
    if (known !== undefined) return known;
    const name = `module${names.size}`;
    names.set(url.href, name);
    const source = readFileSync(url, "utf8").replace(COMMENT_OR_INDENT, "");
    const exported = [...source.matchAll(EXPORT)].map((match) => match[1]);
    const body = source
      .replace(EXPORT, "")
      .replace(IMPORT, (_, imported, path) => `const {${imported}} = ${add(new URL(path, url))};`);
    if (/^(import|export)\b/m.test(body)) throw new Error(`cannot bundle ${url.pathname}: unsupported module syntax`);
    script += `const ${name} = (() => {\n${body}return { ${exported.join(", ")} };\n})();\n`;
    return name;
  };
  add(entry);
  return `"use strict";\n(() => {\n${script}})();\n`;
}
