/** Finds the variables and commands in a plan, a target file or a setting, and applies the allow-list to them. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { isAbsolute, join, resolve } from "node:path";
import { isAlias, parseDocument, visit } from "yaml";
import type { App } from "../apps/model/app.ts";
import { PACKAGE_FOLDER } from "../host/package.ts";
import { OPERATIONS } from "../model/operations.ts";
import { type IsName, type Position, type WithheldPart, withheldParts } from "./allow-list.ts";
import { namedWord } from "./find.ts";

/** A variable's value or a word of a command. */
interface Supplied {
  readonly value: string;
  readonly position: Position;
  /** The name of the variable, or the option before the word; empty if there is none. */
  readonly name: string;
  /** Where it is in the settings. */
  readonly path: readonly string[];
  /** Whether its application has `publicSettings`. */
  readonly isPublic?: boolean;
}

export interface ScreenedValue extends Supplied {
  readonly withheld: readonly WithheldPart[];
}

/** The item's index is optional, because a plan may give a single map where a list is expected. */
const VARIABLE_PATH = /^(apps(\.[^.]+)?\.env|roles(\.[^.]+)?\.environment)(\.|$)/;
const COMMAND_PATH =
  /^((apps|roles|faults)\.(.+\.)?(command|prepare|verify)|roles\.(.+\.)?(ready|leader|argumentsFor\.\w+)|commands\.\w+)(\.(\d+|\+))?$/;
/** Matches a shell and its options up to -c, with NUL between the words. */
const BEFORE_SCRIPT = /(^|[/\0])(ba|da|a|k|z)?sh(\0(-[-a-z]+|pipefail))*\0-[a-z]*c$/;

let shippedValues: ReadonlySet<string> | undefined;

/** Every variable and word of a command in `settings`, which are at `path` and need not be valid. */
function* suppliedIn(settings: unknown, path: readonly string[]): Generator<Supplied> {
  const place = path.join(".");
  if (Array.isArray(settings) && COMMAND_PATH.test(place) && settings.every((word) => typeof word !== "object")) {
    const words = settings.map(String);
    for (const [i, value] of words.entries()) {
      const isScript = BEFORE_SCRIPT.test(words.slice(0, i).join("\0"));
      const isProgram = i === 0 && !path.includes("argumentsFor");
      const position = isProgram ? "program" : isScript ? "script" : "argument";
      yield { value, position, name: namedWord(words, i)[0], path };
    }
  } else if (typeof settings === "object") {
    const isPublic = /^apps(\.[^.]+)?$/.test(place) && (settings as Partial<App> | null)?.publicSettings === true;
    for (const [key, field] of Object.entries(settings ?? {}))
      for (const supplied of suppliedIn(field, [...path, key])) yield isPublic ? { ...supplied, isPublic } : supplied;
  } else if (VARIABLE_PATH.test(place)) {
    yield { value: String(settings), position: "variable", name: path.at(-1) as string, path };
  } else if (COMMAND_PATH.test(place)) {
    const isWord = /\.(\d+|\+)$/.test(place);
    yield { value: String(settings), position: isWord ? "argument" : "program", name: "", path };
  }
}

/** Screens the variables and commands in `settings`, which are at `path`. `isName` also gets the word's place. */
export function screenedValuesIn(
  settings: unknown,
  path: readonly string[] = [],
  isName: (word: string, path: readonly string[]) => boolean = () => false,
): readonly ScreenedValue[] {
  return [...suppliedIn(settings, path)].map((supplied) => {
    const isKnown: IsName = (word) => Object.hasOwn(OPERATIONS, word) || isName(word, supplied.path);
    const withheld = supplied.isPublic ? [] : withheldParts(supplied.value, supplied.position, isKnown);
    return { ...supplied, withheld: withheld.length > 0 && isShipped(supplied.value) ? [] : withheld };
  });
}

/** Whether `word` is the relative path of a file or a folder, which a pack would include. */
export function isFileIn(dir: string, word: string): boolean {
  return !isAbsolute(word) && existsSync(resolve(dir, word));
}

/** The package has published the scripts and configurations of its own applications and target files. */
function isShipped(value: string): boolean {
  shippedValues ??= new Set(
    ["apps", "targets"].flatMap((name) => {
      const folder = join(PACKAGE_FOLDER, "workloads", name);
      return readdirSync(folder, { recursive: true, encoding: "utf8" })
        .filter((file) => /^([\w-]+\/)?[\w-]+\.yaml$/.test(file))
        .flatMap((file) => [...suppliedIn(parseDocument(readFileSync(join(folder, file), "utf8")).toJS(), [])])
        .map((supplied) => supplied.value);
    }),
  );
  return shippedValues.has(value);
}

/** The values of `--set PATH=TEXT`, or of `--vary` if `isList`. */
export function screenedValuesOfSetting(path: string, text: string, isList = false): readonly ScreenedValue[] {
  const document = parseDocument(isList ? `[${text}]` : text);
  let isPlain = document.errors.length === 0 && !document.comment && !document.commentBefore;
  // YAML would take the end of a password for a comment, and its start for an anchor, an alias or a tag.
  visit(document, {
    Node(_, node) {
      isPlain &&= !isAlias(node) && !node.anchor && !node.tag && !node.comment && !node.commentBefore;
    },
  });
  if (!isPlain) return screenedValuesIn(text, ["apps", "env", path.split(".").at(-1) as string]);
  const values: readonly unknown[] = isList ? document.toJS() : [document.toJS()];
  return values.flatMap((value) => screenedValuesIn(value, path.split(".")));
}
