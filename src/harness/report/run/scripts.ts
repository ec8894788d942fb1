/** The browser scripts that make charts interactive, and the Content Security Policy that allows only them. */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";

/**
 * The scripts of a report: an inline `loader`, the two that it unpacks, and a CSP `policy` with the hashes of all
 * three.
 */
export interface PageScripts {
  readonly loader: string;
  /** The scripts that the loader unpacks, gzipped and base64-encoded, in execution order. */
  readonly packed: readonly string[];
  readonly policy: string;
}

/** The prelude of every page's script: `json` parses a data element, and `unpack` reverses `packed`. */
export const UNPACKING = `  const json = (id) => JSON.parse(document.getElementById(id).textContent);
  const unpack = async (base64) => {
    const bytes = Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));
    const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
    return new Response(stream).text();
  };
`;

/**
 * On the first hover over a chart, unpacks Vega and replaces the static SVG with a live view. Vega's expressions run in
 * its interpreter, because the CSP forbids eval. On any error the static SVG stays.
 */
const LOADER = `"use strict";
(() => {
${UNPACKING}  let loading = null;
  const load = () => (loading ??= (async () => {
    for (const packed of json("packed-scripts")) {
      const script = document.createElement("script");
      script.textContent = await unpack(packed);
      document.head.append(script);
    }
  })());
  let tip = null;
  const tooltip = (handler, event, item, value) => {
    if (value === null || value === undefined || value === "") { tip?.remove(); tip = null; return; }
    if (tip === null) { tip = document.createElement("div"); tip.className = "tip"; document.body.append(tip); }
    tip.textContent = typeof value === "object" ? Object.entries(value).map(([k, v]) => k + ": " + v).join("\\n") : String(value);
    tip.style.left = Math.min(event.clientX + 14, innerWidth - tip.offsetWidth - 8) + "px";
    tip.style.top = Math.min(event.clientY + 14, innerHeight - tip.offsetHeight - 8) + "px";
  };
  const activate = async (holder) => {
    await load();
    const picture = holder.innerHTML;
    try {
      const runtime = vega.parse(json("spec-" + holder.dataset.chart), null, { ast: true });
      const view = new vega.View(runtime, { expr: vegaExpressions, renderer: "svg", container: holder, hover: true, tooltip });
      await view.runAsync();
      const svg = holder.querySelector("svg");
      if (!svg.getAttribute("viewBox")) svg.setAttribute("viewBox", "0 0 " + svg.getAttribute("width") + " " + svg.getAttribute("height"));
      holder.dataset.live = "true";
    } catch (error) {
      holder.innerHTML = picture;
      console.error(error);
    }
  };
  document.documentElement.classList.add("scripted");
  for (const holder of document.querySelectorAll("[data-chart]"))
    holder.addEventListener("pointerenter", () => activate(holder), { once: true });
})();
`;

/** Reads Vega's browser build and its interpreter from the installed packages. */
export function pageScripts(): PageScripts {
  const vega = readFileSync(fileURLToPath(new URL("vega.min.js", import.meta.resolve("vega"))), "utf8");
  const interpreter = asClassicScript(readFileSync(fileURLToPath(import.meta.resolve("vega-interpreter")), "utf8"));
  return {
    loader: LOADER,
    packed: [vega, interpreter].map(packed),
    policy: policyFor([LOADER, vega, interpreter]),
  };
}

export function packed(text: string): string {
  return gzipSync(text, { level: 9 }).toString("base64");
}

/** A Content Security Policy that allows exactly these inline scripts and no network access. */
export function policyFor(scripts: readonly string[]): string {
  const hashes = scripts.map((text) => `'sha256-${createHash("sha256").update(text).digest("base64")}'`);
  return `default-src 'none'; script-src ${hashes.join(" ") || "'none'"}; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'`;
}

/** Converts the interpreter's ES module to a classic script. Its vega-util imports come from the global `vega`. */
function asClassicScript(module: string): string {
  const script = module
    .replace(/^import (\{[^}]*\}) from 'vega-util';$/m, "const $1 = vega;")
    .replace(/^export \{ (\w+) as expressionInterpreter \};$/m, "globalThis.vegaExpressions = $1;")
    .replace(/^\/\/# sourceMappingURL=.*$/m, "");
  if (!script.includes("vegaExpressions") || /^(import|export)\b/m.test(script))
    throw new Error("cannot embed vega-interpreter: the installed version has an unexpected module format");
  return `(() => {\n${script}\n})();\n`;
}
