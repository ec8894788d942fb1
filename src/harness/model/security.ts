/** How a launched cluster secures its clients' connections and logins. */
import type { Plan } from "./plan.ts";

/**
 * Each feature gives the members further arguments. `mutualTls` comes only together with `tls`. No plan can ask for the
 * last two, which are for conformance rows: Go etcd reads its revocation list at each handshake, which would distort a
 * benchmark.
 */
export const SECURITY_FEATURES = ["tls", "mutualTls", "jwt", "revocationList", "httpListener"] as const;
export type SecurityFeature = (typeof SECURITY_FEATURES)[number];

export const FEATURE_NAMES: Readonly<Record<SecurityFeature, string>> = {
  tls: "client TLS",
  mutualTls: "mutual TLS",
  jwt: "JSON Web Tokens",
  revocationList: "a revocation list",
  httpListener: "a separate HTTP listener",
};

/** The arguments that turn on each feature that a server has, with placeholders for the keys' files. */
export type SecurityArguments = Readonly<Partial<Record<SecurityFeature, readonly string[] | undefined>>>;

/** The features that the plan asks for. */
export function securityOf({ clientTls = false, clients }: Pick<Plan, "clientTls" | "clients">): SecurityFeature[] {
  const features: SecurityFeature[] = [];
  if (clientTls !== false) features.push("tls");
  if (clientTls === "mutual") features.push("mutualTls");
  if (clients.tokens === "jwt") features.push("jwt");
  return features;
}

/** Names the setting of a plan that asks for the feature, for messages. */
export function settingOf(feature: SecurityFeature): string {
  if (feature === "jwt") return "`clients.tokens: jwt`";
  return feature === "mutualTls" ? "`clientTls: mutual`" : "`clientTls`";
}

/** The scheme of the client URLs of a member that has these features. */
export function clientSchemeOf(features: readonly SecurityFeature[] = []): "http" | "https" {
  return features.includes("tls") ? "https" : "http";
}

/** What a report says of a cluster that was launched with the plan's features. */
export function securityLabels({ clientTls = false, clients }: Pick<Plan, "clientTls" | "clients">): string[] {
  const labels = clientTls === false ? [] : [tlsLabel(clientTls)];
  return clients.tokens === "jwt" ? [...labels, "JWT"] : labels;
}

export function tlsLabel(clientTls: true | "mutual"): string {
  return clientTls === "mutual" ? "mutual TLS" : "TLS";
}
