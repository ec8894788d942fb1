/** What a download says about a server that it cannot reach, and about its further attempts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeClock } from "../../../../src/env/node/clock.ts";
import { withAttempts } from "../../../../src/harness/targets/attempts.ts";
import { unreachable } from "../../../../src/harness/targets/official/http.ts";
import { MIRROR_VARIABLE } from "../../../../src/harness/targets/official/mirror.ts";

const SERVER = new URL("https://mirror.test/etcd");
const PROXY = new URL("http://proxy.test:3128");
const REMEDY = `check the network and HTTPS_PROXY, or set ${MIRROR_VARIABLE} to a source that you can reach`;

function failure(code: string): Error {
  return Object.assign(new Error("failed"), { code });
}

test("the remedy fits the cause", () => {
  assert.equal(
    unreachable(SERVER, null, failure("ECONNRESET")).message,
    `cannot reach https://mirror.test (ECONNRESET): ${REMEDY}`,
  );
  assert.equal(
    unreachable(SERVER, PROXY, failure("SELF_SIGNED_CERT_IN_CHAIN")).message,
    "cannot reach https://mirror.test through the proxy proxy.test:3128 (SELF_SIGNED_CERT_IN_CHAIN): name the CA bundle of your network in NODE_EXTRA_CA_CERTS",
  );
});

test("each further attempt is announced, and the last error counts them", async (t) => {
  t.mock.method(nodeClock, "after", (_, run) => {
    const immediate = setImmediate(run);
    return { cancel: () => clearImmediate(immediate) };
  });
  const lines: string[] = [];
  const attempt = () => Promise.reject(unreachable(SERVER, null, failure("ECONNRESET")));
  const problem = "cannot reach https://mirror.test (ECONNRESET)";
  await assert.rejects(withAttempts(attempt, { log: (line) => lines.push(line), signal: t.signal }), {
    message: `after 3 attempts, ${problem}: ${REMEDY}`,
  });
  assert.deepEqual(lines, [`${problem}; attempt 2 of 3 follows in 2 s`, `${problem}; attempt 3 of 3 follows in 5 s`]);
});
