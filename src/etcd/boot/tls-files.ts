/**
 * A side's TLS files, checked for changes before each connection. The key pair, the CA bundle and the CRL reload independently,
 * so that a broken file cannot hold back a revocation or the removal of a CA.
 */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { statSync } from "node:fs";
import { createSecureContext } from "node:tls";
import { readCaFile, readPemFile, readTlsFile } from "../../env/node/pem.ts";
import type { TlsSecrets } from "../../env/node/streams-tls.ts";
import type { Trace } from "../../env/trace.ts";
import type { TlsConfig } from "../config/tls.ts";
import { EnvironmentError, isSystemError, messageOf } from "./environment.ts";
import { revokedSerials } from "./revocations.ts";

export interface TlsFiles {
  /** The last valid secrets; a different object after each change. */
  listening(): TlsSecrets;
  dialling(): TlsSecrets;
  /** The revoked serial numbers. Throws while the CRL is unreadable, since it may name any certificate. Null: no CRL. */
  readonly revoked: (() => ReadonlySet<string>) | null;
}

const KEPT = "new TLS files cannot be used: keeping the previous ones";
const REJECTING = "the certificate revocation list cannot be used: rejecting new connections until it is replaced";

/** Throws `EnvironmentError` when a file cannot be used now. */
export function watchTlsFiles(config: TlsConfig, trace: Trace): TlsFiles {
  const { caFile, revokedFile, certFile, keyFile, dialCertFile, dialKeyFile } = config;
  const ca = caFile === null ? null : new Reloaded([caFile], () => readCaFile(caFile), KEPT, trace);
  const secretsOf = (cert: string, key: string): (() => TlsSecrets) => {
    const pair = new Reloaded([cert, key], () => readKeyPair(cert, key), KEPT, trace);
    let secrets: TlsSecrets = {};
    return () => {
      const now = { ...pair.refresh().value, ...(ca !== null && { ca: ca.refresh().value }) };
      if (now.cert !== secrets.cert || now.key !== secrets.key || now.ca !== secrets.ca) secrets = now;
      return secrets;
    };
  };
  const listening = secretsOf(certFile, keyFile);
  const dialling =
    dialCertFile === certFile && dialKeyFile === keyFile ? listening : secretsOf(dialCertFile, dialKeyFile);
  if (revokedFile === null) return { listening, dialling, revoked: null };
  const crl = new Reloaded([revokedFile], () => readCrl(revokedFile), REJECTING, trace);
  const revoked = (): ReadonlySet<string> => {
    const { value, failure } = crl.refresh();
    if (failure !== null) throw new Error(`the certificate revocation list is unreadable: ${failure}`);
    return value;
  };
  return { listening, dialling, revoked };
}

/** A value that is read from files, and again when one of them changes. */
class Reloaded<Value> {
  readonly #paths: readonly string[];
  readonly #read: () => Value;
  readonly #warning: string;
  readonly #trace: Trace;
  /** Identifies the contents that were last read; null when reading must be tried again. */
  #version: string | null;
  #value: Value;
  #failure: string | null = null;

  /** `warning` is logged once for each failure to reload. Throws `EnvironmentError`. */
  constructor(paths: readonly string[], read: () => Value, warning: string, trace: Trace) {
    this.#paths = paths;
    this.#read = read;
    this.#warning = warning;
    this.#trace = trace;
    try {
      this.#version = this.#stat();
      this.#value = read();
    } catch (error) {
      throw new EnvironmentError(messageOf(error));
    }
  }

  /** The last valid value, and why the files as they are now cannot be used (null: they can). */
  refresh(): { readonly value: Value; readonly failure: string | null } {
    try {
      const version = this.#stat();
      if (version !== this.#version) {
        this.#version = version;
        this.#value = this.#read();
        this.#failure = null;
        this.#trace.info("took new certificates", { files: this.#paths });
      }
    } catch (error) {
      // A system error, such as running out of file descriptors, can pass without any change to the files.
      if (isSystemError(error)) this.#version = null;
      const failure = messageOf(error);
      if (failure !== this.#failure) this.#trace.warn(this.#warning, { error: failure });
      this.#failure = failure;
    }
    return { value: this.#value, failure: this.#failure };
  }

  /** With the change time, because `cp -p` and `rsync --inplace` can preserve the inode, size and modification time. */
  #stat(): string {
    const stats = this.#paths.map((path) => statSync(path, { bigint: true }));
    return stats.map(({ ino, size, mtimeNs, ctimeNs }) => `${ino} ${size} ${mtimeNs} ${ctimeNs}`).join();
  }
}

function readKeyPair(certFile: string, keyFile: string): { readonly cert: string; readonly key: string } {
  const pair = { cert: readPemFile(certFile), key: readPemFile(keyFile) };
  try {
    createSecureContext(pair);
    // OpenSSL compares a key with the certificate only if both are of one algorithm.
    if (new X509Certificate(pair.cert).checkPrivateKey(createPrivateKey(pair.key))) return pair;
    throw new Error("the key does not belong to the certificate");
  } catch (error) {
    throw new Error(`${certFile}, ${keyFile}: ${messageOf(error)}`);
  }
}

function readCrl(path: string): ReadonlySet<string> {
  const bytes = readTlsFile(path);
  try {
    return revokedSerials(bytes);
  } catch (error) {
    throw new Error(`${path}: ${messageOf(error)}`);
  }
}
