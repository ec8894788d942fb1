/**
 * The secrets that this process has come across. Whatever reads settings adds theirs, and whatever writes an output for
 * sharing calls `redact`. They belong to the process, because a series or an error can quote any plan that it loaded.
 */
import { existsSync } from "node:fs";
import { isAbsolute } from "node:path";
import type { Plan } from "../model/plan.ts";
import { secretsIn } from "./find.ts";
import { DISTINCT_MIN_LENGTH, Redactor } from "./redactor.ts";

const known = new Redactor();
const added = new Set<string>();

/** Throws `RangeError` as `Redactor.add` does. */
export function addSecrets(secrets: Iterable<string>): void {
  for (const secret of secrets) {
    known.add(secret);
    added.add(secret);
  }
}

/** All secrets so far, for another thread of this process. */
export function knownSecrets(): readonly string[] {
  return [...added];
}

/** Adds the secrets that the plan holds or passes by name, and those that its processes inherit. */
export function addSecretsOfPlan(plan: Plan): void {
  addSecrets(secretsIn(plan));
  addSecrets(
    (plan.apps ?? [])
      .flatMap(({ env, passEnv = [] }) => passEnv.map((name) => env[name] ?? process.env[name]))
      .filter((value) => typeof value === "string"),
  );
  // The user did not choose these variables for the run, and many are switches or folders, such as SKIP_TOKEN=1.
  const inherited = [...secretsIn(process.env)];
  addSecrets(
    inherited.filter((value) => value.length >= DISTINCT_MIN_LENGTH && !(isAbsolute(value) && existsSync(value))),
  );
}

/** A copy of a text or of plain data without secrets. Call it before rendering, and never on the input of a check. */
export function redact<Value>(value: Value): Value {
  return known.data(value);
}

/** The known secrets, and the pieces of them, that `text` contains. */
export function secretsQuotedIn(text: string): readonly string[] {
  return known.quotedIn(text);
}
