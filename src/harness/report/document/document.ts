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

/**
 * A server's content policy applies on top of the page's own. The style sheet hides this notice, so it shows exactly
 * where that is blocked.
 */
const BLOCKED_NOTICE = `<fieldset id="blocked"><legend><b>Download this file and open it from your disk</b></legend>
This server's Content Security Policy blocks the report's styles and scripts, as Jenkins does by default. The text below is
right, but the charts are not. A Jenkins administrator can set a Resource Root URL to show reports in place.</fieldset>`;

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
<style>#blocked { display: none; }${style}</style>
</head>
<body>${BLOCKED_NOTICE}${body.markup}${script === null ? "" : `\n<script>${script}</script>`}
</body>
</html>
`;
}
