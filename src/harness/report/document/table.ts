/** Tables whose values stay visible on a narrow screen, where each row becomes a block of labelled values. */
import { type Html, html } from "./html.ts";

export interface Column {
  readonly title: string;
  /**
   * Default: a number, aligned right. A `name` identifies its row, and `text` is prose. Both are aligned left, and have
   * no label on a narrow screen.
   */
  readonly kind?: "name" | "text";
}

/** A cell for each column, or a heading for the rows that follow. An empty cell is hidden on a narrow screen. */
export type Row = readonly (Html | string | null)[] | { readonly heading: Html | string };

/** A table. A column that is given as a string holds numbers. */
export function dataTable(columns: readonly (Column | string)[], rows: readonly Row[]): Html {
  const all = columns.map((column): Column => (typeof column === "string" ? { title: column } : column));
  const head = all.map(
    ({ title, kind }) => html`<th${kind === undefined ? null : html` class="${kind}"`}>${title}</th>`,
  );
  const body = rows.map((row) => {
    if ("heading" in row)
      return html`<tr class="heading"><th colspan="${all.length}">${row.heading}</th></tr>
`;
    const cells = all.map(({ title, kind }, i) =>
      kind === undefined
        ? html`<td data-label="${title}">${row[i] ?? null}</td>`
        : html`<td class="${kind}">${row[i] ?? null}</td>`,
    );
    return html`<tr>${cells}</tr>
`;
  });
  return html`<div class="scroll"><table class="data"><thead><tr>${head}</tr></thead><tbody>
${body}</tbody></table></div>`;
}

/** A table of names and their values. */
export function factTable(facts: readonly (readonly [name: string, value: Html | string])[]): Html {
  return html`<table class="facts"><tbody>
${facts.map(
  ([name, value]) => html`<tr><td>${name}</td><td>${value}</td></tr>
`,
)}</tbody></table>`;
}

/** Shows the first `open` items, and the rest in a collapsed element unless they are few. `noun` is a plural. */
export function folded<Item>(
  items: readonly Item[],
  open: number,
  noun: string,
  render: (items: readonly Item[]) => Html,
): Html {
  if (items.length <= 1.5 * open) return render(items);
  return html`${render(items.slice(0, open))}
<details><summary>${items.length - open} more ${noun}</summary>${render(items.slice(open))}</details>`;
}
