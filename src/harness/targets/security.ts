/** How each kind of target turns on TLS and JSON Web Tokens, and whether it can. */
import { isFileTarget, type LaunchedTarget } from "../model/plan.ts";
import { SECURITY_FEATURES, type SecurityArguments, type SecurityFeature } from "../model/security.ts";
import { descriptionOf } from "./file/kind.ts";
import { describeTarget } from "./resolve.ts";
import type { ServerBuild, ServerCapability } from "./target.ts";

/** The arguments of a server that takes etcd's flags. A target file has its own, under `argumentsFor`. */
export const ETCD_ARGUMENTS: Readonly<Record<SecurityFeature, readonly string[]>> = {
  tls: ["--cert-file={tls.cert}", "--key-file={tls.key}"],
  mutualTls: ["--client-cert-auth=true", "--trusted-ca-file={tls.clientCa}"],
  // A token outlasts the run, because a login needs a quorum, and a partitioned member must still get requests.
  jwt: ["--auth-token=jwt,sign-method=RS256,priv-key={jwt.key},pub-key={jwt.publicKey},ttl=8760h"],
  revocationList: ["--client-crl-file={tls.crl}"],
  httpListener: ["--listen-client-http-urls=https://{http}"],
};

const CAPABILITY_OF: Readonly<Record<SecurityFeature, ServerCapability>> = {
  tls: "client-tls",
  mutualTls: "client-tls",
  jwt: "jwt",
  revocationList: "revocation-list",
  httpListener: "http-listener",
};

/** The arguments for all of `features`, still with their placeholders. */
export function argumentsFor(features: readonly SecurityFeature[], table: SecurityArguments = {}): readonly string[] {
  return features.flatMap((feature) => table[feature] ?? []);
}

/**
 * The features that the target can be launched with. `found` is its build, once the version is known. Throws
 * `TargetError` if its file has changed.
 */
export function offeredSecurity(
  target: LaunchedTarget,
  kinds: Parameters<typeof describeTarget>[1],
  found?: ServerBuild,
): readonly SecurityFeature[] {
  if (isFileTarget(target)) {
    const { roles } = descriptionOf(target);
    return SECURITY_FEATURES.filter((feature) => roles.some((role) => role.argumentsFor?.[feature] !== undefined));
  }
  const { capabilities } = found ?? describeTarget(target, kinds);
  return SECURITY_FEATURES.filter((feature) => capabilities.includes(CAPABILITY_OF[feature]));
}
