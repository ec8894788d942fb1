/** Parses and formats targets as plans and `--target` write them. The kinds themselves are in cluster/targets. */

import { nearest } from "../../base/nearest.ts";
import { isExternal, type LaunchedTarget, type PluginTarget, type Target } from "../model/plan.ts";
import { PlanError } from "./error.ts";

/** What the plan parser knows of a kind of target. By default a target is written `NAME` or `NAME=ARGUMENT`. */
export interface TargetSpec<Stored extends Target = PluginTarget> {
  readonly name: string;
  /** One sentence for docs, the schema and editors. */
  readonly description: string;
  /** The ways to write this target, for help and errors, such as "kine=DSN". Default: its name. */
  readonly forms?: readonly string[];
  /** Whether a text that starts with no kind's name is of this kind, as a path is. Default: false. */
  claims?(text: string): boolean;
  /** Parses a text that starts with the kind's name. Returns null if it is invalid. */
  parse?(text: string): Stored | null;
  /** Explains why `parse` rejected a text. Returns null to use the general message. */
  whyInvalid?(text: string): string | null;
  /** The target of this kind that an invalid text, such as a bare address, probably means. Null if there is none. */
  guess?(text: string): string | null;
  /** The inverse of `parse`. */
  format?(target: Stored): string;
}

export type TargetSpecs = readonly TargetSpec<Target>[];

/** Parses a target as plans write it. Returns null if `text` is not a valid target of any of the kinds. */
export function parseTarget(text: string, kinds: TargetSpecs): Target | null {
  const kind = kindNamedIn(text, kinds);
  if (kind === undefined) return null;
  if (kind.parse !== undefined) return kind.parse(text);
  if (text === kind.name) return { kind: kind.name };
  const argument = text.slice(kind.name.length + 1);
  return text[kind.name.length] === "=" && argument !== "" ? { kind: kind.name, argument } : null;
}

/** Like `parseTarget`, but throws `PlanError`. `source` names the option or key in the message. */
export function readTarget(text: string, kinds: TargetSpecs, source: string): Target {
  const target = parseTarget(text, kinds);
  if (target === null) throw new PlanError(`${source}: ${whyNotTarget(text, kinds)}`);
  return target;
}

/** Like `readTarget`, for a caller that launches the cluster: it also rejects endpoints. */
export function readLaunchedTarget(text: string, kinds: TargetSpecs, source: string): LaunchedTarget {
  const target = readTarget(text, kinds, source);
  if (isExternal(target)) throw new PlanError(`${source}: ${whyNotLaunched(text, kinds)}`);
  return target;
}

/** The target as a user writes it. A target of an unknown kind gets the default form. */
export function formatTarget(target: Target, kinds: TargetSpecs): string {
  const { kind, argument } = target as PluginTarget;
  const formatted = kinds.find(({ name }) => name === kind)?.format?.(target);
  return formatted ?? (argument === undefined ? kind : `${kind}=${argument}`);
}

/** Lists the ways to write a target, for help and errors: "ts, ts=DIR or etcd". */
export function targetForms(kinds: TargetSpecs): string {
  const forms = kinds.flatMap(({ name, forms = [name] }) => forms);
  return `${forms.slice(0, -1).join(", ")} or ${forms.at(-1)}`;
}

/** Explains in one line why `parseTarget` returned null. */
export function whyNotTarget(text: string, kinds: TargetSpecs): string {
  const specific = kindNamedIn(text, kinds)?.whyInvalid?.(text) ?? null;
  if (specific !== null) return specific;
  const name = nameIn(text);
  const names = kinds.map((kind) => kind.name);
  const respelt = `${nearest(name, names) ?? name}${text.slice(name.length)}`;
  const meant = [...kinds.map((kind) => kind.guess?.(text)), respelt].find(
    (guess) => typeof guess === "string" && parseTarget(guess, kinds) !== null,
  );
  const advice = meant === undefined ? "" : `; did you mean ${meant}?`;
  return `"${text}" is not a target; write ${targetForms(kinds)}${advice}`;
}

/** Explains in one line why `text` is not a target that faultline can launch. Returns null if it is one. */
export function whyNotLaunched(text: string, kinds: TargetSpecs): string | null {
  const target = parseTarget(text, kinds);
  if (target === null) return whyNotTarget(text, kinds);
  return isExternal(target) ? `"${text}" is an external cluster; expected a target that faultline can launch` : null;
}

function kindNamedIn(text: string, kinds: TargetSpecs): TargetSpec<Target> | undefined {
  return kinds.find(({ name }) => name === nameIn(text)) ?? kinds.find((kind) => kind.claims?.(text));
}

function nameIn(text: string): string {
  return text.split(/[=@:]/, 1)[0] as string;
}
