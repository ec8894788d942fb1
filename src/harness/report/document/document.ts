/** The HTML skeleton that all reports share. */
import { createHash } from "node:crypto";
import { type Html, html } from "./html.ts";

interface HtmlDocument {
  readonly title: string;
  readonly style: string;
  readonly body: Html;
  /** The only script that the page may run. */
  readonly script: string | null;
}

/** A complete, self-contained HTML document, whose Content Security Policy allows no network access. */
export function htmlDocument({ title, style, body, script }: HtmlDocument): string {
  const allowed = script === null ? "none" : `sha256-${createHash("sha256").update(script).digest("base64")}`;
  const policy = `default-src 'none'; script-src '${allowed}'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'`;
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
${html`<title>${title}</title>`.markup}
<style>${style}</style>
</head>
<body>${body.markup}${script === null ? "" : `\n<script>${script}</script>`}
</body>
</html>
`;
}
