/**
 * A plan's `flags`: arguments for the members' processes. One that names a file to write or to run needs the user's
 * consent. The rule is the same for every target, because a loaded plan may run on several.
 */
import { z } from "zod";
import type { Plan, PlanFlags } from "../model/plan.ts";
import { PlanError } from "./error.ts";

const VALUE_MAX_LENGTH = 1000;
/**
 * The flags that faultline controls: a member's identity, directories, addresses, bootstrap and logging. They include
 * every flag with which etcd writes a file.
 */
export const RESERVED_FLAGS: RegExp =
  /^(name|data-dir|wal-dir|config-file|log.*|(listen|advertise|initial|discovery)-.*)$/;

/** Node reads these even after a script's name, and a plugin or a target file may start Node without `--`. */
const NODE_FLAG = /^env-file/;
/** Flags whose values look like paths, but are key prefixes, or TLS files that the server only reads. */
const HARMLESS_FLAG = /(^|-)((cert|cacert|key|ca|crl)(-file)?|prefix|namespace|v2v3)$/;
/** `endpoint` is kine's database, which is a file unless it is a `DATABASE_SERVER`. */
const FILE_FLAG = /(file|dir|directory|folder|path)s?$|(^|-)(out|outputs?|log|db|socket|conf|config)$|^endpoint$/;
const CODE_FLAG = /(^|-)(command|cmd|exec|shell|script|hook|binary|program|plugin|loader|import|require|eval|print)s?$/;
const PATH_VALUE = /^(\/|~|\.\/|\{dir\}|(file|data|unix|sqlite):)|(^|\/)\.\.(\/|$)/i;
/** With `allowAllFiles`, Go's MySQL driver sends the server any file that it asks for. */
const DATABASE_SERVER = /^(postgres|postgresql|mysql):\/\/(?!.*allowAllFiles)/s;

export const flagsSchema: z.ZodType<PlanFlags> = z.record(
  z
    .string()
    .regex(/^[a-z][a-z0-9-]{0,79}$/, "must be an etcd flag without its leading dashes, such as snapshot-count")
    .refine((name) => !RESERVED_FLAGS.test(name), "faultline sets this flag itself"),
  z.union([
    z
      .string()
      .max(VALUE_MAX_LENGTH)
      .refine((value) => !value.includes("\0"), "must not contain a NUL character"),
    z.number(),
    z.boolean(),
  ]),
);

/** Throws `PlanError` if the plan sets a flag that needs consent. `source` names the plan in the message. */
export function refuseUntrustedFlags({ flags = {} }: Plan, source: string): void {
  const names = Object.entries(flags).flatMap(([name, value]) => (needsConsent(name, value) ? `--${name}` : []));
  if (names.length === 0) return;
  throw new PlanError(
    `${source} passes ${names.join(", ")} to the members, which can make them write or run a file with your permissions; to allow it, add --trust`,
  );
}

function needsConsent(name: string, value: PlanFlags[string]): boolean {
  if (NODE_FLAG.test(name)) return true;
  if (typeof value === "boolean" || HARMLESS_FLAG.test(name)) return false;
  if (name === "endpoint" && DATABASE_SERVER.test(String(value))) return false;
  return FILE_FLAG.test(name) || CODE_FLAG.test(name) || PATH_VALUE.test(String(value));
}
