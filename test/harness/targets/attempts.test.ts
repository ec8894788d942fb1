/** Which failures of Go and git get another attempt. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CommandFailure } from "../../../src/harness/host/exec.ts";
import { withAttempts } from "../../../src/harness/targets/attempts.ts";

const GET = 'go: example.test/m@v1.0.0: Get "https://proxy.test/m/@v/v1.0.0.zip": ';
const CLONE = "fatal: unable to access 'https://git.test/etcd/': ";

async function isRepeated(stderr: string): Promise<boolean> {
  const announced = new AbortController();
  const attempt = () => Promise.reject(new CommandFailure("failed", stderr));
  const log = () => void setImmediate(() => announced.abort());
  await assert.rejects(withAttempts(attempt, { log, signal: announced.signal }));
  return announced.signal.aborted;
}

test("a failure of the network gets another attempt", async () => {
  for (const stderr of [
    `${GET}http2: server sent GOAWAY and closed the connection; LastStreamID=9, ErrCode=NO_ERROR, debug=""`,
    `${GET}dial tcp 127.0.0.1:443: connect: connection refused`,
    `${GET}dial tcp [::1]:443: connect: network is unreachable`,
    `${GET}dial tcp: lookup proxy.test on 127.0.0.53:53: server misbehaving`,
    `${GET}http2: client connection lost`,
    `${GET}http: server closed idle connection`,
    `${GET}local error: tls: bad record MAC`,
    `${GET}Bad Gateway`,
    "main.go:3:8: example.test/m@v1.0.0: write tcp 127.0.0.1:5->127.0.0.1:443: write: broken pipe",
    `${CLONE}Failed to connect to git.test port 443 after 2 ms: Couldn't connect to server`,
    `${CLONE}Could not resolve host: git.test`,
    `${CLONE}GnuTLS recv error (-110): The TLS connection was non-properly terminated.`,
    "fatal: the remote end hung up unexpectedly",
  ])
    assert.equal(await isRepeated(stderr), true, stderr);
});

test("a failure that would recur gets none", async () => {
  for (const stderr of [
    `${GET}dial tcp: lookup proxy.test: no such host`,
    `${GET}tls: failed to verify certificate: x509: certificate signed by unknown authority`,
    "go: example.test/m@v1.0.0: reading https://proxy.test/m/@v/v1.0.0.zip: 404 Not Found",
    `${CLONE}The requested URL returned error: 403`,
    "./main.go:9:1: syntax error: unexpected EOF",
    './main.go:9:2: "connection refused" (untyped string constant) is not used',
  ])
    assert.equal(await isRepeated(stderr), false, stderr);
});
