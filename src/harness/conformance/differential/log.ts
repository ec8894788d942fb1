/** Reduces a member's log to what must not change between builds. The messages themselves are free to. */
import type { Reply } from "./reply.ts";

/** Texts that requests carry, and that a log has no other reason to contain. */
export const PRIVATE_PASSWORD = "a-private-password";
export const PRIVATE_VALUE = "a-private-value";

export function logReply(log: string): Reply {
  const reveals = (text: string): boolean => log.includes(text) || log.includes(btoa(text));
  const formats = [...log.matchAll(/"ts":("[^"]*"|[\d.]+)/g)].map(([, time = ""]) => time.replace(/\d+/g, "0"));
  return {
    hasPassword: reveals(PRIVATE_PASSWORD),
    hasValue: reveals(PRIVATE_VALUE),
    timeFormats: [...new Set(formats)].sort(),
  };
}
