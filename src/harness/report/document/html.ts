/** HTML templating that escapes by default, so that text from a store or a plan cannot inject markup. */
import { escapeHtml } from "../../../base/escape-html.ts";

/** Markup that is safe to embed. Only `html` and `raw` create it. */
export interface Html {
  readonly markup: string;
}

type Part = Html | string | number | null | readonly Html[];

/** A template tag that escapes every value that is not already `Html`. */
export function html(strings: TemplateStringsArray, ...values: readonly Part[]): Html {
  let markup = strings[0] as string;
  values.forEach((value, i) => {
    markup += render(value) + (strings[i + 1] as string);
  });
  return { markup };
}

/** Wraps trusted markup without escaping it. */
export function raw(markup: string): Html {
  return { markup };
}

function render(value: Part): string {
  if (value === null) return "";
  if (typeof value === "string") return escapeHtml(value);
  if (typeof value === "number") return String(value);
  if ("markup" in value) return value.markup;
  return value.map((part) => part.markup).join("");
}

/** Percent-encodes the path of a file beside the report, so that "?" or "#" does not start a query or a fragment. */
export function hrefOf(path: string): string {
  return path.split("/").map(encodeURIComponent).join("/");
}
