/**
 * Reads TLS files and CA bundles strictly. Node treats an empty bundle as "use the public CAs" and skips what it cannot
 * parse. Also writes PEM.
 */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { closeSync, openSync, readSync } from "node:fs";
import { createSecureContext } from "node:tls";

/** Size limit for a certificate, key, CA bundle or CRL file. */
export const TLS_FILE_MAX_BYTES: number = 16 * 1024 * 1024;
const CHUNK_BYTES = 64 * 1024;
const CERTIFICATE_LABELS: readonly string[] = ["CERTIFICATE", "TRUSTED CERTIFICATE", "X509 CERTIFICATE"];

export interface PemBlock {
  readonly label: string;
  /** Base64, including line breaks. */
  readonly body: string;
}

/** The blocks of a PEM text (RFC 7468); text between them is ignored. Throws when a block is truncated. */
export function pemBlocks(text: string): readonly PemBlock[] {
  const [, ...parts] = text.split("-----BEGIN ");
  return parts.map((part, index) => {
    const label = part.slice(0, Math.max(part.indexOf("-----"), 0));
    const end = /^[A-Z0-9 ]{1,64}$/.test(label) ? part.indexOf(`-----END ${label}-----`) : -1;
    if (end === -1) throw new Error(`PEM block ${index + 1} is truncated`);
    return { label, body: part.slice(label.length + "-----".length, end) };
  });
}

/**
 * The TLS options that trust exactly the certificates of a PEM bundle. Each is a trust anchor, as in Go, so an
 * intermediate CA needs no root. Throws when the bundle has no certificate, or a malformed one.
 */
export function trustOnly(bundle: string): { readonly ca: string[]; readonly allowPartialTrustChain: true } {
  // JavaScript callers may also pass buffers and arrays, as Node's own TLS options allow.
  const text = [bundle].flat().map((part) => Buffer.from(part).toString());
  const blocks = pemBlocks(text.join("\n")).filter(({ label }) => CERTIFICATE_LABELS.includes(label));
  if (blocks.length === 0) throw new Error("the CA bundle has no PEM certificate");
  const ca = blocks.map(({ label, body }, index) => {
    const pem = `-----BEGIN ${label}-----${body}-----END ${label}-----\n`;
    try {
      new X509Certificate(pem);
    } catch {
      throw new Error(`certificate ${index + 1} of the CA bundle is malformed`);
    }
    return pem;
  });
  return { ca, allowPartialTrustChain: true };
}

/** Reads a file or a pipe. Throws the system error, or if the content exceeds `TLS_FILE_MAX_BYTES`. */
export function readTlsFile(path: string): Buffer {
  const file = openSync(path, "r");
  try {
    const chunks: Buffer[] = [];
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    for (let total = 0; total <= TLS_FILE_MAX_BYTES;) {
      const length = readSync(file, chunk);
      if (length === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(chunk.subarray(0, length)));
      total += length;
    }
    throw new Error(`${path}: larger than ${TLS_FILE_MAX_BYTES >> 20} MiB`);
  } finally {
    closeSync(file);
  }
}

/** The text of a certificate or key file. Throws the system's error, or one that names the file when it is not PEM. */
export function readPemFile(path: string): string {
  const text = readTlsFile(path).toString();
  if (!text.includes("-----BEGIN ")) throw new Error(`${path}: no PEM data found`);
  return text;
}

/** The text of a CA bundle. Throws the system's error, or one that names the file when `trustOnly` would reject it. */
export function readCaFile(path: string): string {
  const text = readPemFile(path);
  try {
    trustOnly(text);
  } catch (error) {
    throw new Error(`${path}: ${(error as Error).message}`);
  }
  return text;
}

/** Throws as `readPemFile` does, or if the key is not that of the certificate. */
export function readKeyPair(certFile: string, keyFile: string): { readonly cert: string; readonly key: string } {
  const pair = { cert: readPemFile(certFile), key: readPemFile(keyFile) };
  try {
    createSecureContext(pair);
    // OpenSSL checks that a key matches the certificate only if both use the same algorithm.
    if (new X509Certificate(pair.cert).checkPrivateKey(createPrivateKey(pair.key))) return pair;
    throw new Error("the private key does not match the certificate");
  } catch (error) {
    throw new Error(`${certFile}, ${keyFile}: ${(error as Error).message}`);
  }
}

/** A client's TLS files as PEM texts; the path "" means none. Throws as `readCaFile` does. */
export function readClientFiles(
  caFile: string,
  certFile: string,
  keyFile: string,
): { readonly ca?: string; readonly cert?: string; readonly key?: string } {
  return {
    ...(caFile !== "" && { ca: readCaFile(caFile) }),
    ...(certFile !== "" && { cert: readPemFile(certFile) }),
    ...(keyFile !== "" && { key: readPemFile(keyFile) }),
  };
}

export function writePem(label: string, der: Uint8Array): string {
  const base64 = Buffer.from(der).toString("base64");
  return `-----BEGIN ${label}-----\n${base64.replace(/.{1,64}/g, "$&\n")}-----END ${label}-----\n`;
}
