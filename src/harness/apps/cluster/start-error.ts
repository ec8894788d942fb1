/** The error of an application that did not start. An error has no next steps, so its message has the advice. */
import { LaunchError } from "../../cluster/cluster.ts";
import { publicSettingsAdvice } from "../../secrets/known.ts";
import { PASS_ENV_ADVICE } from "../model/environment.ts";

/** `message` quotes the application's output, which must have passed through `redactOutput`. */
export function startError(message: string): LaunchError {
  return new LaunchError([message, PASS_ENV_ADVICE, ...publicSettingsAdvice(message)].join("\n"));
}
