/** Finds the line between two targets. */

import { readLaunchedTarget } from "../../../src/harness/plan/target.ts";
import { TARGET_KINDS } from "../../../src/harness/targets/catalogue.ts";
import { lineageOf } from "../../../src/harness/targets/lineage.ts";

export const CONTEXT = { environment: process.env, log: () => {}, signal: new AbortController().signal };
export const read = (text: string) => readLaunchedTarget(text, TARGET_KINDS, "t");
export const between = (good: string, bad: string) => lineageOf(read(good), read(bad), CONTEXT);
