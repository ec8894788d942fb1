import { isIPv4 } from "node:net";
import type { Credentials } from "../../client/credentials.ts";
import { readCaFile, readPemFile } from "../../env/node/pem.ts";
import { tlsStreams } from "../../env/node/streams-tls.ts";
import { parseEndpoints } from "../../harness/cluster/targets/endpoints.ts";
import { isExternal } from "../../harness/model/plan.ts";
import { CAPABILITIES } from "../model/capabilities.ts";
import type { Target } from "../model/plan.ts";
import { PlanError } from "../plan/text.ts";
import type { Access } from "./launch.ts";
import type { LoadedPlan } from "./plan-file.ts";
import { partsRequiring } from "./requirements.ts";

const PASSWORD_VARIABLE = "ETCDCTL_PASSWORD";

/** Of `faultline run`: how to reach members that run already, named as etcdctl names it. */
export interface AccessOptions {
  readonly cacert?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** NAME or NAME:PASSWORD. */
  readonly user?: string | undefined;
  readonly yes?: true | undefined;
  /** Not for endpoints: these say how members are launched. */
  readonly runtime?: string | undefined;
  readonly proxy?: string | undefined;
}

/** The target that `--target` names. With a TLS option, an endpoint without a scheme is https. Throws `PlanError`. */
export function targetOf(text: string, { cacert, cert, key }: AccessOptions): Target | string {
  if ((cacert ?? cert ?? key) === undefined || parseEndpoints(text, "http") === null) return text;
  const target = parseEndpoints(text, "https");
  if (target !== null) return target;
  throw new PlanError("--cacert, --cert and --key are for https endpoints: write https://HOST:PORT");
}

/**
 * Keys, certificates and the user for a plan's endpoints. Throws `PlanError` when the plan, the addresses and the options do not go
 * together, before anything is touched.
 */
export function accessOf(
  { plan, registry }: LoadedPlan,
  options: AccessOptions,
  environment: NodeJS.ProcessEnv = process.env,
): Access {
  const { target } = plan;
  const given = (["cacert", "cert", "key", "user", "yes"] as const).filter((name) => options[name] !== undefined);
  if (!isExternal(target)) {
    if (given.length === 0) return { tls: {} };
    throw new PlanError(`--${given[0]} is for a target of endpoints: --target endpoints=HOST:PORT,...`);
  }
  const launching = (["runtime", "proxy"] as const).find((name) => options[name] !== undefined);
  if (launching !== undefined)
    throw new PlanError(`--${launching} is for members that faultline launches: these endpoints run already`);
  const beyond = partsRequiring("own-cluster", plan, registry);
  if (beyond.length > 0)
    throw new PlanError(
      `plan ${plan.name} is not for endpoints: it asks for ${beyond.join(" and ")}, and that takes ${CAPABILITIES["own-cluster"]}; name a plan without, for example steady`,
    );
  const secure = target.endpoints.every((endpoint) => endpoint.startsWith("https:"));
  const secret = given.find((name) => name !== "yes" && name !== "user");
  if (!secure && secret !== undefined)
    throw new PlanError(`--${secret} is for https endpoints: write https://HOST:PORT`);
  const far = target.endpoints.find((endpoint) => !isLoopback(new URL(endpoint).hostname));
  if (far !== undefined && options.yes !== true)
    throw new PlanError(`${far} is not this machine: --yes says that it may be put under load`);
  if ((options.cert === undefined) !== (options.key === undefined))
    throw new PlanError("--cert and --key belong together");
  const pem = {
    ...(options.cacert === undefined ? {} : { ca: read("cacert", options.cacert) }),
    ...(options.cert === undefined ? {} : { cert: read("cert", options.cert) }),
    ...(options.key === undefined ? {} : { key: read("key", options.key) }),
  };
  const user = userOf(options, environment);
  try {
    if (secure) tlsStreams(pem);
    return { tls: pem, ...(user === null ? {} : { user }) };
  } catch (error) {
    throw new PlanError(`--cacert, --cert or --key is not what TLS needs: ${(error as Error).message}`);
  }
}

/** Whom `--user` names, if it is there. The password may also come from etcdctl's variable, which no list of processes shows. */
function userOf({ user }: AccessOptions, environment: NodeJS.ProcessEnv): Credentials | null {
  if (user === undefined) return null;
  const [username, ...rest] = user.split(":") as [string, ...string[]];
  const password = rest.length > 0 ? rest.join(":") : environment[PASSWORD_VARIABLE];
  if (username === "" || password === undefined)
    throw new PlanError(`--user is NAME:PASSWORD, or NAME with the password in ${PASSWORD_VARIABLE}`);
  return { username, password };
}

/** The options as they were given, for the command that repeats the run: without a password, since reports are shown. */
export function accessArguments(options: AccessOptions): readonly string[] {
  const files = (["cacert", "cert", "key"] as const).flatMap((name) => {
    const file = options[name];
    return file === undefined ? [] : [`--${name}`, file];
  });
  const user = options.user === undefined ? [] : ["--user", options.user.split(":")[0] as string];
  return [...files, ...user, ...(options.yes === true ? ["--yes"] : [])];
}

function read(option: "cacert" | "cert" | "key", file: string): string {
  try {
    return option === "cacert" ? readCaFile(file) : readPemFile(file);
  } catch (error) {
    const { message } = error as Error;
    throw new PlanError(`--${option} ${message.startsWith(`${file}: `) ? "" : `${file}: `}${message}`);
  }
}

/** Of a URL's host: IPv6 in brackets and in its shortest form. A name other than localhost may lead anywhere. */
function isLoopback(host: string): boolean {
  return host === "localhost" || host === "[::1]" || (isIPv4(host) && host.startsWith("127."));
}
