/** Tests which proxy leads to an API server. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { proxyOf } from "../../../../src/harness/runtimes/kubernetes/api/proxy.ts";

test("the kubeconfig overrides the variable of the server's scheme", () => {
  const server = "https://api.test";
  assert.equal(proxyOf({ server }, { https_proxy: "p.test:3128" })?.href, "http://p.test:3128/");
  assert.equal(proxyOf({ server }, { HTTP_PROXY: "p.test" }), null);
  assert.equal(
    proxyOf({ server, "proxy-url": "socks5://s.test" }, { HTTPS_PROXY: "p.test", NO_PROXY: "*" })?.host,
    "s.test",
  );
  assert.throws(
    () => proxyOf({ server }, { HTTPS_PROXY: "ftp://u:secret@p" }),
    /^PlanError: HTTPS_PROXY is no http, https or socks5 URL$/,
  );
});

test("NO_PROXY takes domains, addresses, ranges and ports, and loopback is never proxied", () => {
  const cases: readonly (readonly [host: string, exceptions: string, isDirect: boolean])[] = [
    ["api.corp.test", "other, CORP.test", true],
    ["corp.test", "corp.test", true],
    ["corp.test", ".corp.test", false],
    ["api.corp.test", "*.corp.test", true],
    ["notcorp.test", "corp.test", false],
    ["corp.test", "corp.test:443", true],
    ["corp.test:6443", "corp.test:443", false],
    ["192.0.2.7:6443", "192.0.2.0/24", true],
    ["192.0.2.7", "192.0.2.70,192.0.2.8/29,192.0.2.0/99,2.7", false],
    ["[2001:db8::1]:6443", "2001:db8::/32", true],
    ["[2001:db8::1]:6443", "[2001:db8::1]:6443", true],
    ["api.test", "*", true],
    ["api.test", "", false],
    ...["localhost", "127.0.0.2", "[::1]"].map((host) => [host, "", true] as const),
  ];
  for (const [host, NO_PROXY, isDirect] of cases)
    assert.equal(
      proxyOf({ server: `https://${host}` }, { HTTPS_PROXY: "p.test", NO_PROXY }) === null,
      isDirect,
      `${host} ${NO_PROXY}`,
    );
});
