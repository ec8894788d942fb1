/** Writes the reference of a file's keys from its JSON Schema, so that the manual says what an editor shows. */
import { getOrAdd } from "../../src/base/get-or-add.ts";
import { codeList, markdownTable } from "./markdown.ts";

export interface Schema {
  readonly type?: string;
  readonly title?: string;
  readonly description?: string;
  readonly default?: unknown;
  readonly maximum?: number;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
}

interface Key {
  readonly name: string;
  readonly schema: Schema;
  /** The default, "required", or "" if the key has neither. */
  readonly fallback: string;
  readonly meaning: string;
}

/** Higher limits only guard against mistakes, and `validate` names them. */
const SHOWN_LIMIT_MAX = 100;
/** A longer list of values needs a table of its own, as the failpoints have. */
const SHOWN_VALUES_MAX = 20;
/** A default that a description ends with, and that is short enough for a column. */
const DESCRIBED_DEFAULT = / Default: (.{1,25})\.$/;

/** The schema, its alternatives and its items. */
function formsOf(schema: Schema | undefined): readonly Schema[] {
  if (schema === undefined) return [];
  return [schema, ...(schema.anyOf ?? []).flatMap(formsOf), ...formsOf(schema.items)];
}

/** The keys of a map, or of the maps in a list. Throws if one has no description. */
export function keysOf(parent: Schema): readonly Key[] {
  const { properties = {}, required = [] } = formsOf(parent).find((form) => form.properties !== undefined) ?? {};
  return Object.entries(properties).map(([name, schema]) => {
    const description = formsOf(schema).find((form) => form.description !== undefined)?.description;
    if (description === undefined) throw new Error(`the key ${name} has no description`);
    const fallback = DESCRIBED_DEFAULT.exec(description)?.[1]?.replace(/^(true|false|\d\w*)$/, "`$1`");
    return {
      name,
      schema,
      fallback: required.includes(name) ? "required" : (fallback ?? defaultOf(schema)),
      meaning: description.replace(DESCRIBED_DEFAULT, "").replace(/(?= Default: )|$/, valuesOf(schema, description)),
    };
  });
}

/** The schema under a path of keys. Throws if there is none. */
export function under(root: Schema, ...path: readonly string[]): Schema {
  return path.reduce((parent, step) => {
    const key = keysOf(parent).find(({ name }) => name === step);
    if (key === undefined) throw new Error(`the schema has no key ${path.join(".")}`);
    return key.schema;
  }, root);
}

function defaultOf({ default: value }: Schema): string {
  if (Array.isArray(value)) return value.length === 0 ? "" : `\`[${value.join(", ")}]\``;
  return value === undefined || value === "" || typeof value === "object" ? "" : `\`${value}\``;
}

/** A sentence on the allowed values, unless the description or the default names all of them. */
function valuesOf(schema: Schema, description: string): string {
  const forms = formsOf(schema);
  const maximum = forms.find((form) => form.maximum !== undefined)?.maximum;
  if (maximum !== undefined && maximum <= SHOWN_LIMIT_MAX) return ` At most ${maximum}.`;
  const words = [...new Set(forms.flatMap((form) => form.enum ?? []).map(String))];
  const isNamed = (word: string): boolean =>
    description.includes(`\`${word}\``) || [schema.default].flat().includes(word);
  if (words.every(isNamed) || words.length > SHOWN_VALUES_MAX) return "";
  const label = schema.items === undefined ? "Values:" : "A list of";
  return ` ${label} ${codeList(words).replace(/`n1`, .*, (`n\d`)/, "`n1` to $1")}.`;
}

/**
 * A table of all keys, with nested ones as `outer.inner`. `elsewhere` names the keys whose content another table has:
 * each maps to a link, or to null to leave out its row.
 */
export function keyTable(schema: Schema, elsewhere: Readonly<Record<string, string | null>> = {}): string {
  const rowsOf = (parent: Schema, prefix: string): string[][] =>
    keysOf(parent).flatMap(({ name, schema: inner, fallback, meaning }) => {
      const path = prefix + name;
      const link = elsewhere[path];
      if (link === null) return [];
      if (link !== undefined) return [[`[\`${path}\`](${link})`, fallback, meaning]];
      return [[`\`${path}\``, fallback, meaning], ...rowsOf(inner, `${path}.`)];
    });
  return markdownTable(["key", "default", "meaning"], rowsOf(schema, ""));
}

/** One table for the entries of several lists, which says in which of them each key is valid. */
export function entryTable(parent: Schema, lists: readonly string[]): string {
  const rows = new Map<string, { readonly key: Key; readonly owners: string[] }>();
  for (const list of lists)
    for (const key of keysOf(under(parent, list)))
      getOrAdd(rows, keyLine(key), () => ({ key, owners: [] })).owners.push(list);
  return markdownTable(
    ["key", "in", "default", "meaning"],
    [...rows.values()].map(({ key, owners }) => [
      `\`${key.name}\``,
      owners.length === lists.length ? "all" : codeList(owners),
      key.fallback,
      key.meaning,
    ]),
  );
}

function keyLine({ name, fallback, meaning }: Key): string {
  const note = fallback === "required" ? " (required)" : ` (default: ${fallback})`;
  return `- \`${name}\`${fallback === "" ? "" : note}: ${meaning}`;
}

/** A section for each kind. Settings that an earlier kind has too are a link to that kind. */
export function kindSections(
  kinds: readonly { readonly name: string; readonly description: string; readonly explains?: string }[],
  parent: Schema,
): string {
  const firstKindWith = new Map<string, string>();
  const sections = kinds.map(({ name, description, explains }) => {
    const lines: string[] = [];
    const borrowed = new Map<string, string[]>();
    for (const key of keysOf(under(parent, name))) {
      const first = getOrAdd(firstKindWith, keyLine(key), () => name);
      if (first === name) lines.push(keyLine(key));
      else getOrAdd(borrowed, first, () => []).push(key.name);
    }
    for (const [first, names] of borrowed) lines.push(`- ${codeList(names)}: as for [${first}](#${first}).`);
    const consequence = explains === undefined ? "" : `\n\n**Explains:** ${explains}`;
    return `### ${name}\n\n${description}\n\n${lines.join("\n") || `It has no settings: \`${name}: {}\`.`}${consequence}`;
  });
  return sections.join("\n\n");
}
