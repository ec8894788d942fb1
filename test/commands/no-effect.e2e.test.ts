/** An option that asks for a test which the command would not make is refused before anything runs. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { after, test } from "node:test";
import { faultline, Workspace } from "../support/faultline.ts";

const place = new Workspace();
/** Stands for a running cluster, which none of the commands needs to reach. */
const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
await once(server, "listening");
after(() => {
  server.close();
  return place.remove();
});

const RUNNING = ["--target", `endpoints=127.0.0.1:${(server.address() as AddressInfo).port}`];
const NO_POWER_LOSS = /--power-loss has no effect, because --only or --skip leaves out durability\.power-loss/;
const NO_TLS = /`clientTls` cannot change a cluster that is already running/;
const NOT_VARIED = /--vary: .* and .* cannot differ on a cluster that is already running/;

const REFUSALS: readonly (readonly [readonly string[], RegExp])[] = [
  [["conformance", "--power-loss", "--skip", "slow", "--list"], NO_POWER_LOSS],
  [["conformance", "--client-tls", "mutual", ...RUNNING], NO_TLS],
  [["bench", "http", "--client-tls", "true", ...RUNNING], NO_TLS],
  [["run", "steady", "--vary", "flags.snapshot-count=10,1000", "--repeat", "1", ...RUNNING], NOT_VARIED],
  [["bench", "capacity", "--vary", "env.GOGC=50,200", ...RUNNING], NOT_VARIED],
];

for (const [args, message] of REFUSALS) {
  test(`${args.filter((word) => !RUNNING.includes(word)).join(" ")} is refused`, async () => {
    const { code, stderr } = await faultline(...args, "--out", place.reports);
    assert.match(stderr, message);
    assert.equal(code, 64);
  });
}
