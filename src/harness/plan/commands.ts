/** The settings that describe a command, which a target file's roles and a plan's applications share. */
import { z } from "zod";

const ARGUMENTS_MAX = 200;
const ARGUMENT_MAX_LENGTH = 4096;
export const STOP_SIGNALS = ["SIGTERM", "SIGINT", "SIGQUIT", "SIGHUP"] as const;

export const roleName: z.ZodString = z
  .string()
  .regex(/^[a-z][a-z0-9-]{0,29}$/, "must be at most 30 lower-case letters, digits and dashes, and start with a letter");
export const argument: z.ZodString = z
  .string()
  .max(ARGUMENT_MAX_LENGTH)
  .refine((written) => !written.includes("\0"), "must not contain a NUL character");
export const commandLine: z.ZodArray<z.ZodString> = z.array(argument).min(1).max(ARGUMENTS_MAX);
export const variableName: z.ZodString = z
  .string()
  .regex(/^[A-Za-z_]\w{0,99}$/, "must be the name of an environment variable");
export const variables: z.ZodDefault<z.ZodRecord<z.ZodString, z.ZodString>> = z
  .record(variableName, argument)
  .default({});
export const searchPath: z.ZodDefault<z.ZodArray<z.ZodString>> = z
  .array(argument.min(1))
  .max(20)
  .default([])
  .describe("Folders to search for programs after the PATH. One `*` stands for the highest version.");
export const userName: z.ZodString = z.string().regex(/^[a-z_][\w.-]{0,31}$/, "must be the name of a user");
export const stopSignal: z.ZodType<(typeof STOP_SIGNALS)[number]> = z
  .enum(STOP_SIGNALS)
  .default("SIGTERM")
  .describe("The signal for a graceful shutdown.");
