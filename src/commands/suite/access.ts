/** The options with which `faultline suite` reaches a running cluster. */
import { statSync } from "node:fs";
import { isExternal } from "../../harness/model/plan.ts";
import { readTarget } from "../../harness/plan/target.ts";
import type { Registry } from "../../harness/registry.ts";
import { type AccessOptions, accessTo, PASSWORD_VARIABLE, targetOf } from "../../harness/run/launch/access.ts";
import type { Suite, SuiteAccess } from "../../harness/suite/suite.ts";
import { CommandError } from "../shared/exit.ts";
import { type Declared, firstGiven } from "../shared/option.ts";
import { ACCESS_OPTIONS } from "../shared/options.ts";

const { disposable: _, ...WITHOUT_DISPOSABLE } = ACCESS_OPTIONS;
/** An unattended job must not be able to destroy a cluster, so `--disposable` is missing. */
export const SUITE_ACCESS_OPTIONS: Declared<Omit<AccessOptions, "disposable" | "runtime" | "proxy">> =
  WITHOUT_DISPOSABLE;

interface Grant {
  readonly access: SuiteAccess;
  /** What the runs on the cluster get in addition to this process's environment. */
  readonly variables: NodeJS.ProcessEnv;
}

/**
 * Validates the options, whose `words` lack the password. Returns null if none is given. Takes the password out of this
 * process's environment, so that no other child inherits it. Throws `CommandError` or `PlanError`.
 */
export function takeAccess(
  options: AccessOptions & { readonly target?: readonly string[] },
  words: readonly string[],
  { targets: kinds }: Registry,
): Grant | null {
  const flag = firstGiven(SUITE_ACCESS_OPTIONS, options);
  if (flag === undefined) return null;
  if (options.runtime === "kubernetes")
    throw new CommandError(`${flag} cannot be used with --runtime kubernetes, whose shards launch their own clusters`);
  const running = [...new Set(options.target)].flatMap((text) => {
    const named = targetOf(text, options);
    const target = typeof named === "string" ? readTarget(named, kinds, "faultline: --target") : named;
    return isExternal(target) ? { text, target } : [];
  });
  const [cluster] = running;
  if (cluster === undefined)
    throw new CommandError(`${flag} requires a running cluster on the command line: --target endpoints=HOST:PORT,...`);
  if (running.length > 1)
    throw new CommandError(
      `${flag} is for one running cluster, but --target names ${running.length}: run a suite for each`,
    );
  refusePipes(options);
  const { user } = accessTo(cluster.target, options, process.env);
  const password = user !== undefined && "password" in user ? user.password : undefined;
  if (password !== undefined) delete process.env[PASSWORD_VARIABLE];
  return {
    access: { target: cluster.text, arguments: words, isConfirmed: options.yes === true },
    variables: password === undefined ? {} : { [PASSWORD_VARIABLE]: password },
  };
}

/** One conformance test reaches both the target and the previous build, which would then get the credentials too. */
export function refuseSecondCluster({ access, against }: Suite, { targets }: Registry): void {
  if (access !== undefined && against !== null && isExternal(readTarget(against, targets, "faultline: --against")))
    throw new CommandError(
      `${access.arguments[0]} is for one running cluster, but the previous build ${against} is one too`,
    );
}

function refusePipes(options: AccessOptions): void {
  for (const name of ["cacert", "cert", "key"] as const) {
    const file = options[name];
    if (file !== undefined && isPipe(file))
      throw new CommandError(`--${name} ${file}: each run of a suite reads it again, so it cannot be a pipe`);
  }
}

/** False for a file that cannot be examined, whose error is reported when it is read. */
function isPipe(file: string): boolean {
  try {
    const stats = statSync(file);
    return !stats.isFile() && !stats.isDirectory();
  } catch {
    return false;
  }
}
