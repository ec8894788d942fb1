/** An assertion that no script was injected into a report. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";

/**
 * Asserts that every script element is well-formed, and that the CSP allows the executable ones by hash and nothing
 * else.
 */
export function onlyOwnScripts(page: string): void {
  const policy = /<meta http-equiv="Content-Security-Policy" content="([^"]*)">/.exec(page)?.[1] ?? "";
  assert.ok(
    policy.startsWith(`default-src 'none'; script-src '${page.includes("<script") ? "sha256-" : "none'"}`),
    policy,
  );
  assert.equal(/unsafe-eval|script-src[^;]*unsafe-inline/.test(policy), false);
  const scripts = [...page.matchAll(/<script([^>]*)>([\s\S]*?)<\/script>/g)];
  assert.equal(scripts.length, page.split("<script").length - 1, "every script element is closed");
  for (const [, , text = ""] of scripts) {
    const hash = createHash("sha256").update(text).digest("base64");
    assert.ok(policy.includes(`'sha256-${hash}'`), "a script without its hash in the policy");
  }
}
