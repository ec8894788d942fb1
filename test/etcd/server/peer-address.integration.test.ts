/** A member refuses a peer whose certificate, although from the trusted CA, is for another address. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { issue } from "../../../src/env/node/pki.ts";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";

test("two members with certificates for another address form a cluster only if they skip the check", async (t) => {
  const ca = issue("ca");
  const [here, elsewhere] = ["127.0.0.1", "127.0.0.2"].map((host) => issue("member", { by: ca, hosts: [host] }));
  const files = {
    "trusted-ca": ca.cert,
    cert: here.cert,
    key: here.key,
    "client-cert": elsewhere.cert,
    "client-key": elsewhere.key,
  };
  const ports = await freePorts(t, 4);
  const urls = ports.slice(2).map((port) => `https://127.0.0.1:${port}`);
  const cluster = urls.map((url, i) => `n${i}=${url}`).join(",");
  const members = urls.map(
    (advertisePeerUrl, i) => new ServerProcess(t, { name: `n${i}`, clientPort: ports[i], cluster, advertisePeerUrl }),
  );
  const tls = Object.entries(files).map(([name, pem]) => {
    const path = join(dirname(members[0].dataDirectory), name);
    writeFileSync(path, pem);
    return `--peer-${name}-file=${path}`;
  });
  const start = (i: number, ...flags: string[]) =>
    members[i].start([...tls, `--listen-peer-urls=${urls[i]}`, ...flags]);
  for (const i of [0, 1]) start(i);
  const rejection = /does not match.*set --peer-skip-client-san-verification.*rejected connection on peer endpoint/;
  await eventually(
    () => members.every(({ log }) => rejection.test(log)),
    () => members[0].log,
  );
  for (const member of members) {
    assert.doesNotMatch(member.log, /ready to serve client requests/);
    await member.kill("SIGKILL");
  }
  start(0, "--peer-skip-client-san-verification");
  start(1, "--experimental-peer-skip-client-san-verification");
  for (const member of members) await member.ready();
});
