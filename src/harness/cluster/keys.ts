/** The certificates and the token key of one launched cluster. They are made for it, and end with it. */
import { generateKeyPairSync } from "node:crypto";
import { getOrAdd } from "../../base/get-or-add.ts";
import { type Issued, issue, revocationList } from "../../env/node/pki.ts";
import type { TlsSecrets } from "../../env/node/streams-tls.ts";
import { type KeyFiles, KeyFolder } from "../host/key-folder.ts";
import { EnvironmentError } from "../model/exit.ts";
import type { SecurityFeature } from "../model/security.ts";
import type { UnixUser } from "../targets/file/programs.ts";

export const KEY_FILES = {
  ca: "ca.pem",
  serverCert: "server.pem",
  serverKey: "server-key.pem",
  clientCert: "client.pem",
  clientKey: "client-key.pem",
  revocationList: "revoked.crl",
  jwtKey: "jwt-key.pem",
  jwtPublicKey: "jwt-public.pem",
} as const;

export const LOOPBACK_HOSTS: readonly string[] = ["127.0.0.1", "::1", "localhost"];

/** The only serial number on a cluster's revocation list. */
export const REVOKED_SERIAL: Uint8Array = Buffer.from("revoked");

/** The files that a client needs, under the names of etcdctl's and curl's flags. Only mutual TLS has all three. */
export interface ClientFiles {
  readonly cacert: string;
  readonly cert?: string;
  readonly key?: string;
}

/** The owner must call `close`. */
export class ClusterKeys {
  /** Its private key is never written to a file. */
  readonly authority: Issued = issue("faultline CA");
  /** The certificate of all members. */
  readonly server: Issued;
  /** What clients connect with. Undefined if the members serve them without TLS. */
  readonly tls: (TlsSecrets & { readonly ca: string }) | undefined;
  /** The RSA key that signs tokens, in PEM. Undefined unless they are JSON Web Tokens. */
  readonly jwt: { readonly privateKey: string; readonly publicKey: string } | undefined;
  readonly files: KeyFiles;
  readonly #folders = new Map<number | undefined, KeyFolder>();

  /** `hosts` are the names and addresses at which clients reach the members or their proxies. */
  constructor(features: readonly SecurityFeature[], hosts: readonly string[]) {
    const by = this.authority;
    const files = new Map<string, string | Uint8Array>();
    // No certificate has a common name: with authentication, etcd takes that for a login, and its gateway refuses it.
    this.server = issue("", { by, hosts: [...new Set([...LOOPBACK_HOSTS, ...hosts])] });
    if (features.includes("tls")) {
      this.tls = { ca: by.cert };
      files.set(KEY_FILES.ca, by.cert);
      files.set(KEY_FILES.serverCert, this.server.cert).set(KEY_FILES.serverKey, this.server.key);
    }
    if (features.includes("mutualTls")) {
      const { cert, key } = issue("", { by });
      this.tls = { ca: by.cert, cert, key };
      files.set(KEY_FILES.clientCert, cert).set(KEY_FILES.clientKey, key);
    }
    if (features.includes("revocationList"))
      files.set(KEY_FILES.revocationList, revocationList(by, { serial: REVOKED_SERIAL }));
    if (features.includes("jwt")) {
      this.jwt = generateKeyPairSync("rsa", {
        modulusLength: 2048,
        privateKeyEncoding: { type: "pkcs1", format: "pem" },
        publicKeyEncoding: { type: "spki", format: "pem" },
      });
      files.set(KEY_FILES.jwtKey, this.jwt.privateKey).set(KEY_FILES.jwtPublicKey, this.jwt.publicKey);
    }
    this.files = files;
  }

  /** A folder of this machine with `files`, for `user` or else faultline's own. Throws `EnvironmentError`. */
  folderFor(user?: UnixUser): string {
    try {
      return getOrAdd(this.#folders, user?.uid, () => new KeyFolder(this.files, user)).path;
    } catch (error) {
      throw new EnvironmentError(`cannot write the cluster's keys: ${(error as Error).message}; set TMPDIR`);
    }
  }

  /** The paths of `tls` in a folder that has `files`, by default on this machine. */
  clientFiles(folder: string = this.folderFor()): ClientFiles | undefined {
    if (this.tls === undefined) return undefined;
    const cacert = `${folder}/${KEY_FILES.ca}`;
    if (this.tls.cert === undefined) return { cacert };
    return { cacert, cert: `${folder}/${KEY_FILES.clientCert}`, key: `${folder}/${KEY_FILES.clientKey}` };
  }

  close(): void {
    for (const folder of this.#folders.values()) folder.remove();
  }
}
