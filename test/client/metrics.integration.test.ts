/** Reading a member's metrics over HTTP. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { readMetrics } from "../../src/client/metrics.ts";

test("metrics are requested without compression, which can make a timed-out fetch hang", async (t) => {
  const server = createServer(({ headers }, response) =>
    response.setHeader("connection", "close").end(`plain ${Number(headers["accept-encoding"] === "identity")}\n`),
  );
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const metrics = await readMetrics(`http://127.0.0.1:${server.address().port}`, ["plain"]);
  assert.equal(metrics?.get("plain"), 1);
});
