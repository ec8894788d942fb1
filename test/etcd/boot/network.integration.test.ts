/** Tests a member's TLS network: certificate reloading, auto-TLS and cipher suites. */
import assert from "node:assert/strict";
import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { SILENT } from "../../../src/env/trace.ts";
import { EnvironmentError } from "../../../src/etcd/boot/environment.ts";
import { networkOf } from "../../../src/etcd/boot/network.ts";
import { parseConfig } from "../../../src/etcd/config/config.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { pemFile } from "../../support/tls.ts";

test("replaced certificate files are reloaded, but only once certificate and key match", async (context) => {
  const folder = temporaryFolder(context);
  const put = (name: string): void => copyFileSync(pemFile(name), join(folder, name.endsWith("-key") ? "key" : "cert"));
  const url = "https://127.0.0.1:1";
  const flags = [`--listen-peer-urls=${url}`, `--peer-trusted-ca-file=${pemFile("ca")}`];
  const files = [`--peer-cert-file=${folder}/cert`, `--peer-key-file=${folder}/key`];
  const parsed = parseConfig([...flags, ...files], {});
  assert.ok(parsed.kind === "config");
  const { peerTls } = parsed.config;
  assert.throws(() => networkOf(peerTls, SILENT), EnvironmentError, "the files are missing");
  put("untrusted");
  put("server-key");
  assert.throws(() => networkOf(peerTls, SILENT), EnvironmentError, "the key does not match the certificate");
  put("untrusted-key");
  const network = networkOf(peerTls, SILENT);
  const address = { host: "127.0.0.1", port: 0, secure: true };
  const listener = await network.listen(address, (stream) => stream.destroy());
  context.after(() => listener.close());
  /** Whether the member trusts its own listener. The first certificate is not signed by its CA. */
  const isTrusted = (): Promise<boolean> =>
    new Promise((resolve) => {
      const stream = network.connect({ ...address, port: listener.address.port });
      let isConnected = false;
      stream.handle({
        connected: () => {
          isConnected = true;
        },
        data() {},
        closed: () => resolve(isConnected),
      });
    });
  assert.equal(await isTrusted(), false);
  put("server");
  assert.equal(await isTrusted(), false, "the key has not been replaced yet");
  put("server-key");
  assert.equal(await isTrusted(), true);
  writeFileSync(join(folder, "cert"), "nonsense");
  assert.equal(await isTrusted(), true, "the previous files stay in use");
});

test("members with auto-TLS accept each other, and log a warning", async (context) => {
  const folder = temporaryFolder(context);
  const warnings: string[] = [];
  const trace = { ...SILENT, warn: (message: string) => warnings.push(message) };
  const networks = ["a", "b"].map((name) => {
    const parsed = parseConfig(
      ["--listen-peer-urls=https://127.0.0.1:1", "--peer-auto-tls", `--data-dir=${folder}/${name}`],
      {},
    );
    assert.ok(parsed.kind === "config");
    return networkOf(parsed.config.peerTls, trace);
  });
  const [a, b] = networks as [ReturnType<typeof networkOf>, ReturnType<typeof networkOf>];
  const listener = await a.listen({ host: "127.0.0.1", port: 0, secure: true }, (stream) => {
    stream.handle({ data: (bytes) => stream.write(bytes), closed() {} });
  });
  context.after(() => listener.close());
  const response = await new Promise((resolve, reject) => {
    const stream = b.connect({ ...listener.address, secure: true });
    stream.handle({ data: (bytes) => resolve(Buffer.from(bytes).toString()), closed: reject });
    stream.write(Buffer.from("hello"));
    context.after(() => stream.destroy());
  });
  assert.equal(response, "hello");
  assert.match(warnings.join("\n"), /using a self-signed certificate/);
});

test("cipher suites use Go's names, and an unsupported one is rejected by name", () => {
  const start = (suites: string): unknown => {
    const secure = ["--listen-peer-urls=https://127.0.0.1:1", `--cipher-suites=${suites}`];
    const files = [`--peer-cert-file=${pemFile("server")}`, `--peer-key-file=${pemFile("server-key")}`];
    const parsed = parseConfig([...secure, ...files], {});
    assert.ok(parsed.kind === "config");
    return networkOf(parsed.config.peerTls, SILENT);
  };
  start(
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_RSA_WITH_AES_128_CBC_SHA,TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
  );
  assert.throws(
    () => start("TLS_ECDHE_RSA_WITH_RC4_128_SHA"),
    /--cipher-suites: unsupported cipher suite ECDHE-RSA-RC4-128-SHA/,
  );
});
