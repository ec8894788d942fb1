/** The HTML skeleton that all reports share. */
import { type Html, html } from "./html.ts";

export interface HtmlDocument {
  readonly title: string;
  /** The Content Security Policy, from `policyFor`. */
  readonly policy: string;
  readonly style: string;
  readonly body: Html;
}

/** A complete, self-contained HTML document. */
export function htmlDocument({ title, policy, style, body }: HtmlDocument): string {
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
${html`<title>${title}</title>`.markup}
<style>${style}</style>
</head>
<body>${body.markup}
</body>
</html>
`;
}

/** Percent-encodes the path of a file beside the report, so that "?" or "#" does not start a query or a fragment. */
export function hrefOf(path: string): string {
  return path.split("/").map(encodeURIComponent).join("/");
}
