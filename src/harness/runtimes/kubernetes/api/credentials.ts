/** Turns a kubeconfig's user into the headers and the client certificate of a request. */

import { readFileSync } from "node:fs";
import { readText } from "../../../../base/text.ts";
import type { PluginResult } from "./credential-plugin.ts";
import type { PluginConfig, UserConfig } from "./kubeconfig.ts";

/** Token and certificate files are rotated, so they are read again after this long, as by kubectl. */
const FILE_LIFETIME_MS = 60_000;

export interface Credentials {
  readonly headers: Readonly<Record<string, string | string[]>>;
  /** In PEM. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** In Unix time. */
  readonly expiresMs: number;
}

/** Static credentials override a plugin, which is then not run. Rejects if a file cannot be read, or as `runPlugin`. */
export async function credentialsOf(
  user: UserConfig,
  runPlugin: (plugin: PluginConfig) => Promise<PluginResult>,
): Promise<Credentials> {
  const [cert, key] = (["client-certificate", "client-key"] as const).map((field) => {
    const [data, file] = [user[`${field}-data`], user[field]];
    return data === undefined ? file && readFileSync(file, "utf8") : Buffer.from(data, "base64").toString();
  });
  const authorization = authorizationOf(user);
  const headers = { ...impersonationOf(user), ...(authorization !== undefined && { authorization }) };
  if (user.exec === undefined || authorization !== undefined || cert !== undefined)
    return { headers, cert, key, expiresMs: Date.now() + FILE_LIFETIME_MS };
  const { token, clientCertificateData, clientKeyData, expirationTimestamp = "" } = await runPlugin(user.exec);
  return {
    headers: { ...headers, ...(token && { authorization: `Bearer ${token}` }) },
    cert: clientCertificateData,
    key: clientKeyData,
    expiresMs: Date.parse(expirationTimestamp) || Number.POSITIVE_INFINITY,
  };
}

function authorizationOf(user: UserConfig): string | undefined {
  // Of the deprecated auth providers, only the token that kubectl has stored is used.
  const stored = user["auth-provider"]?.config ?? {};
  const { tokenFile = stored["tokenFile"], username, password = "" } = user;
  let token = user.token ?? stored["id-token"] ?? stored["access-token"];
  try {
    if (tokenFile !== undefined) token = readText(readFileSync(tokenFile)).trim();
  } catch (error) {
    if (token === undefined) throw error;
  }
  if (token !== undefined) return `Bearer ${token}`;
  return username && `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
}

function impersonationOf(user: UserConfig): Credentials["headers"] {
  const { as, "as-uid": uid, "as-groups": groups = [], "as-user-extra": extra = {} } = user;
  if (as === undefined) return {};
  const escaped = (key: string): string =>
    encodeURIComponent(key).replace(/[()]/g, (bracket) => `%${bracket.charCodeAt(0).toString(16)}`);
  return {
    "impersonate-user": as,
    ...(uid !== undefined && { "impersonate-uid": uid }),
    ...(groups.length > 0 && { "impersonate-group": [...groups] }),
    ...Object.fromEntries(Object.entries(extra).map(([key, values]) => [`impersonate-extra-${escaped(key)}`, values])),
  };
}
