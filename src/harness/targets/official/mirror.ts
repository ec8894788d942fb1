/** Tells where etcd's release archives come from: GitHub, or the URL or folder in FAULTLINE_ETCD_MIRROR. */
import { unescape as percentDecoded } from "node:querystring";
import { fileURLToPath } from "node:url";
import { isLoopback } from "../../host/proxy.ts";
import { TargetError } from "../target.ts";
import { resolveUserPath } from "../user-path.ts";

export const MIRROR_VARIABLE = "FAULTLINE_ETCD_MIRROR";
const GITHUB = "https://github.com/etcd-io/etcd/releases/download/";
/** The value of the variable that forbids downloads. */
const OFF = "off";

/** A place with a folder `vVERSION` for each release. */
export type ReleaseSource = ReleaseServer | ReleaseFolder;

export interface ReleaseServer {
  readonly kind: "server";
  readonly origin: "official" | "mirror";
  /** Names the server in messages. It lacks the path and the query, because some servers take a token there. */
  readonly name: string;
  /** Tells the sources apart in the cache. It stays the same if a password or a query changes. */
  readonly id: string;
  /** Its path ends with a slash, and it has no user or password. */
  readonly url: URL;
  /** The header with the user and the password of the variable. */
  readonly authorization?: string;
}

interface ReleaseFolder {
  readonly kind: "folder";
  readonly origin: "mirror";
  readonly name: string;
  readonly id: string;
  readonly path: string;
}

export function allowsDownloads(environment: NodeJS.ProcessEnv): boolean {
  return environment[MIRROR_VARIABLE] !== OFF;
}

export function withoutDownloads(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return { ...environment, [MIRROR_VARIABLE]: OFF };
}

/** Throws `TargetError`, which never quotes the variable, because it may hold a password. */
export function releaseSourceOf(environment: NodeJS.ProcessEnv): ReleaseSource {
  if (!allowsDownloads(environment)) throw refusal(`is ${OFF}: unset it to allow the download`);
  const text = environment[MIRROR_VARIABLE] || GITHUB;
  if (!text.includes("://")) return folderAt(resolveUserPath(text, environment));
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url?.protocol === "file:" && url.host === "") return folderAt(fileURLToPath(url));
  if (url === null || hasStrayCredentials(url))
    throw refusal("is not a valid URL: percent-encode any special characters in its password and its path");
  if (!isSafeTransport(url)) throw refusal("must be a folder or an https URL: plain HTTP is allowed only on loopback");
  return serverAt(url);
}

/** The checksums come the same way as the archive, so only the transport protects them from a forger. */
export function isSafeTransport(url: URL): boolean {
  return url.protocol === "https:" || (url.protocol === "http:" && isLoopback(url));
}

/** After a "/", "?" or "#" in a password, a URL's host is part of the credentials, and its "@" lies further back. */
export function hasStrayCredentials({ pathname, search, hash }: URL): boolean {
  return `${pathname}${search}${hash}`.includes("@");
}

function folderAt(path: string): ReleaseFolder {
  return { kind: "folder", origin: "mirror", name: path, id: path, path };
}

function serverAt({ origin, pathname, search, username, password }: URL): ReleaseServer {
  const id = `${origin}${pathname.replace(/\/*$/, "/")}`;
  const credentials = Buffer.from(`${percentDecoded(username)}:${percentDecoded(password)}`).toString("base64");
  return {
    kind: "server",
    origin: id === GITHUB ? "official" : "mirror",
    name: origin,
    id,
    url: new URL(`${id}${search}`),
    ...((username !== "" || password !== "") && { authorization: `Basic ${credentials}` }),
  };
}

function refusal(predicate: string): TargetError {
  return new TargetError(`${MIRROR_VARIABLE} ${predicate}`);
}
