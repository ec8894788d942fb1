/** Validates the options for connecting to an external cluster, and loads its TLS files and credentials. */

import { isIPv4 } from "node:net";
import type { Credentials } from "../../../client/credentials.ts";
import { readCaFile, readPemFile } from "../../../env/node/pem.ts";
import { type TlsOptions, tlsStreams } from "../../../env/node/streams-tls.ts";
import { CAPABILITIES } from "../../model/capabilities.ts";
import { type ExternalTarget, isDeclaredDisposable, isExternal, isFileTarget, type Target } from "../../model/plan.ts";
import { parseQuota } from "../../model/quota.ts";
import { PlanError } from "../../plan/error.ts";
import { addSecrets } from "../../secrets/known.ts";
import { parseEndpoints } from "../../targets/endpoints.ts";
import type { LoadedPlan } from "../plan-file.ts";
import type { Access } from "./launch.ts";
import { partsRequiring } from "./requirements.ts";

export const PASSWORD_VARIABLE = "ETCDCTL_PASSWORD";
const TLS_NAMES = ["cacert", "cert", "key", "insecureSkipTlsVerify"] as const;
const ACCESS_NAMES = [...TLS_NAMES, "user", "quota", "yes", "disposable"] as const;

/** The options for an external cluster. They have the same names as etcdctl's flags. */
export interface AccessOptions {
  readonly cacert?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly insecureSkipTlsVerify?: true | undefined;
  /** The user, as NAME or NAME:PASSWORD. */
  readonly user?: string | undefined;
  /** The cluster's backend quota, such as "8GiB", or "none". */
  readonly quota?: string | undefined;
  readonly yes?: true | undefined;
  /** The name of the target file's cluster, which confirms that faults and compaction may destroy it. */
  readonly disposable?: string | undefined;
  /** `runtime` and `proxy` apply only to launched clusters, and are rejected for an external one. */
  readonly runtime?: string | undefined;
  readonly proxy?: string | undefined;
}

/** Resolves `--target`. If a TLS option is given, endpoints without a scheme default to https. Throws `PlanError`. */
export function targetOf(text: string, options: AccessOptions): Target | string {
  const flag = firstFlag(TLS_NAMES, options);
  if (flag === undefined || parseEndpoints(text, "http") === null) return text;
  const target = parseEndpoints(text, "https");
  if (target !== null) return target;
  throw new PlanError(`${flag} requires https endpoints: use https://HOST:PORT`);
}

/**
 * Returns the TLS settings and credentials for a plan's endpoints, without contacting them. Throws `PlanError` if the
 * plan, the endpoints and the options are incompatible.
 */
export function accessOf(
  { plan, registry }: LoadedPlan,
  options: AccessOptions,
  environment: NodeJS.ProcessEnv = process.env,
): Access {
  const { target } = plan;
  if (!isExternal(target)) {
    const flag = firstFlag(ACCESS_NAMES, options);
    if (flag === undefined) return { tls: {} };
    throw new PlanError(`${flag} requires an external cluster: --target endpoints=HOST:PORT,...`);
  }
  const launchOption = (["runtime", "proxy"] as const).find((name) => options[name] !== undefined);
  if (launchOption !== undefined)
    throw new PlanError(
      `--${launchOption} applies only to clusters that faultline launches, not to external endpoints`,
    );
  const disposable = isConfirmedDisposable({ plan, registry }, options);
  const unsupported = disposable ? [] : partsRequiring("own-cluster", plan, registry);
  if (unsupported.length > 0)
    throw new PlanError(
      `plan ${plan.name} cannot run against external endpoints: it uses ${unsupported.join(" and ")}, which requires ${CAPABILITIES["own-cluster"]}; try a plan such as steady`,
    );
  return disposable
    ? { ...accessTo(target, { ...options, yes: true }, environment), disposable }
    : accessTo(target, options, environment);
}

/** The part of `accessOf` that holds for any plan. Throws `PlanError`. */
export function accessTo(
  { endpoints }: Pick<ExternalTarget, "endpoints">,
  options: AccessOptions,
  environment: NodeJS.ProcessEnv,
): Access {
  const tlsFlag = firstFlag(TLS_NAMES, options);
  if (tlsFlag !== undefined && !endpoints.every((endpoint) => endpoint.startsWith("https:")))
    throw new PlanError(`${tlsFlag} requires https endpoints: use https://HOST:PORT`);
  const remote = endpoints.find((endpoint) => !isLoopback(new URL(endpoint).hostname));
  if (remote !== undefined && options.yes !== true)
    throw new PlanError(`${remote} is not a loopback address; pass --yes to confirm sending load to it`);
  const [tls, user] = [tlsOf(options), userOf(options, environment)];
  return { tls, ...(user === null ? {} : { user }), ...quotaOf(options) };
}

/** The flag of the first of these options that is given. */
function firstFlag(names: readonly (keyof AccessOptions)[], options: AccessOptions): string | undefined {
  const name = names.find((one) => options[one] !== undefined);
  return name && `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

function quotaOf({ quota }: AccessOptions): Pick<Access, "quotaBytes"> {
  if (quota === undefined) return {};
  const quotaBytes = parseQuota(quota);
  if (quotaBytes === null) throw new PlanError("--quota: expected a size such as 8GiB or 500MB, or none");
  return { quotaBytes };
}

/** Reads the files of `--cacert`, `--cert` and `--key`. Throws `PlanError` if they are unusable. */
export function tlsOf({ cacert, cert, key, insecureSkipTlsVerify }: AccessOptions): TlsOptions {
  if ((cert === undefined) !== (key === undefined)) throw new PlanError("--cert and --key must be given together");
  const tls = {
    ...(cacert !== undefined && { ca: read("cacert", cacert) }),
    ...(cert !== undefined &&
      key !== undefined && { cert: read("cert", cert), key: read("key", key), keyPairFiles: { cert, key } }),
    ...(insecureSkipTlsVerify && { verifyServer: false }),
  };
  try {
    if (Object.keys(tls).length > 0) tlsStreams(tls);
    return tls;
  } catch (error) {
    throw new PlanError(`invalid --cacert, --cert or --key: ${(error as Error).message}`);
  }
}

/**
 * Whether the target file declares its cluster disposable and the user has confirmed that by the cluster's name. Throws
 * `PlanError` if only one of the two holds and it matters.
 */
function isConfirmedDisposable({ plan, registry }: LoadedPlan, { disposable: confirmed }: AccessOptions): boolean {
  const { target } = plan;
  const parts = partsRequiring("own-cluster", plan, registry);
  const uses = `plan ${plan.name} uses ${parts.join(" and ")}, which may stop the cluster and destroy any of its data`;
  if (!isDeclaredDisposable(target)) {
    if (confirmed !== undefined) throw new PlanError("--disposable requires a target file with `disposable: true`");
    if (isFileTarget(target) && parts.length > 0)
      throw new PlanError(`${uses}; ${target.source} does not declare it \`disposable\``);
    return false;
  }
  if (confirmed === undefined && parts.length === 0) return false;
  if (confirmed === undefined) throw new PlanError(`${uses}; to confirm, add --disposable ${target.name}`);
  if (confirmed !== target.name)
    throw new PlanError(`--disposable ${confirmed}: ${target.source} describes the cluster ${target.name}`);
  return true;
}

/**
 * Parses `--user`, or returns null if it is absent. The password may come from ETCDCTL_PASSWORD, which keeps it out of
 * process listings.
 */
function userOf({ user }: AccessOptions, environment: NodeJS.ProcessEnv): Credentials | null {
  if (user === undefined) return null;
  const [username, ...rest] = user.split(":") as [string, ...string[]];
  const password = rest.length > 0 ? rest.join(":") : environment[PASSWORD_VARIABLE];
  if (username === "" || password === undefined)
    throw new PlanError(`--user: expected NAME:PASSWORD, or NAME with the password in ${PASSWORD_VARIABLE}`);
  addSecrets([password]);
  return { username, password };
}

function read(option: "cacert" | "cert" | "key", file: string): string {
  try {
    return option === "cacert" ? readCaFile(file) : readPemFile(file);
  } catch (error) {
    const { message } = error as Error;
    throw new PlanError(`--${option} ${message.startsWith(`${file}: `) ? "" : `${file}: `}${message}`);
  }
}

/**
 * Expects a URL's normalized hostname, with IPv6 in brackets. Names other than localhost count as remote, since they
 * may resolve to anything.
 */
function isLoopback(host: string): boolean {
  return host === "localhost" || host === "[::1]" || (isIPv4(host) && host.startsWith("127."));
}
