/**
 * A plan's `env`: variables for the members' processes. Many variables make a process load code (LD_PRELOAD,
 * NODE_OPTIONS, PATH) or write files, and no list of them is complete, so all but a few need the user's consent.
 */

import { z } from "zod";
import { WAL_SEGMENT_VARIABLE } from "../../base/control-file.ts";
import type { Plan } from "../model/plan.ts";
import { PlanError } from "./error.ts";
import { RESERVED_FLAGS } from "./member-flags.ts";

const VARIABLES_MAX = 50;
const VALUE_MAX_LENGTH = 4096;
/** From one page to Go etcd's own size. */
const SEGMENT_BYTES = { min: 4096, max: 64_000_000 } as const;
/** The variables that need no consent. Whatever their values, they only switch on assertions or tune a runtime. */
const HARMLESS: readonly string[] = [
  "ETCD_VERIFY",
  "GOGC",
  "GOMAXPROCS",
  "GOMEMLIMIT",
  "FAULTLINE_KNOBS",
  WAL_SEGMENT_VARIABLE,
];
/** faultline routes peer traffic and controls the fault hooks through these. */
const RESERVED = /^((HTTPS?|ALL|NO)_PROXY|REQUEST_METHOD|GOFAIL_.*|FAULTLINE_.*)$/i;

export const envSchema: z.ZodType<NonNullable<Plan["env"]>> = z
  .record(
    z
      .string()
      .regex(/^[A-Za-z]\w{0,79}$/, "must be the name of an environment variable, such as ETCD_VERIFY")
      .refine((name) => !isReserved(name), "faultline controls this setting itself"),
    z.union([
      z
        .string()
        .max(VALUE_MAX_LENGTH)
        .refine((value) => !value.includes("\0"), "must not contain a NUL character"),
      z.number(),
      z.boolean(),
    ]),
  )
  .refine((env) => Object.keys(env).length <= VARIABLES_MAX, `must have at most ${VARIABLES_MAX} variables`)
  .refine((env) => !setsWalSegments({ env }) || isSegmentSize(`${env[WAL_SEGMENT_VARIABLE]}`), {
    path: [WAL_SEGMENT_VARIABLE],
    message: `must be a number of bytes from ${SEGMENT_BYTES.min} to ${SEGMENT_BYTES.max}`,
  });

function isSegmentSize(text: string): boolean {
  return /^\d+$/.test(text) && Number(text) >= SEGMENT_BYTES.min && Number(text) <= SEGMENT_BYTES.max;
}

/** Whether the plan asks for WAL segments of another size, which needs the capability "wal-segments". */
export function setsWalSegments({ env = {} }: Pick<Plan, "env">): boolean {
  return Object.hasOwn(env, WAL_SEGMENT_VARIABLE);
}

/** etcd also reads each flag from a variable: ETCD_DATA_DIR is --data-dir. */
function isReserved(name: string): boolean {
  const flag = /^ETCD_(.+)/.exec(name)?.[1]?.toLowerCase().replaceAll("_", "-");
  return (RESERVED.test(name) && !HARMLESS.includes(name)) || (flag !== undefined && RESERVED_FLAGS.test(flag));
}

/** Throws `PlanError` if the plan sets a variable that needs consent. `source` names the plan in the message. */
export function refuseUntrustedEnv({ env = {} }: Plan, source: string): void {
  const names = Object.keys(env).filter((name) => !HARMLESS.includes(name));
  if (names.length === 0) return;
  throw new PlanError(
    `${source} sets ${names.join(", ")} for the members, and a variable can make them run code with your permissions; to allow it, add --trust`,
  );
}
