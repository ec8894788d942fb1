/** Runs conformance tests against the embedded server, and as nightly cases also against Shopify's. */
import { describe, type TestContext, test } from "node:test";
import { HAS_NIGHTLY_CASES } from "../support/nightly.ts";
import { findReal, OURS, type Target } from "./servers.ts";

const TEST_TIMEOUT_MS = 120_000;

export type Claim = (t: TestContext, target: Target) => Promise<void>;

/** Registers each claim as a test of each server. A claim is skipped for versions older than its `sinceMinor`. */
export async function conformance(
  name: string,
  claims: (claim: (title: string, body: Claim, sinceMinor?: number) => void) => void,
): Promise<void> {
  const real = HAS_NIGHTLY_CASES ? [await findReal()] : [];
  for (const target of [OURS, ...real]) {
    const title = typeof target === "string" ? "real" : `${target.name}, as of 2.${target.minor}`;
    describe(`${name} (${title})`, { concurrency: 3, skip: typeof target === "string" ? target : false }, () => {
      claims((what, body, sinceMinor = 0) => {
        const skip =
          typeof target === "string"
            ? target
            : target.minor < sinceMinor && `2.${target.minor} is older than 2.${sinceMinor}, which introduced this`;
        test(what, { skip, timeout: TEST_TIMEOUT_MS }, (t) => body(t, target as Target));
      });
    });
  }
}
