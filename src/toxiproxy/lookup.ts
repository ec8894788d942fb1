import type { LookupFunction } from "node:net";

/**
 * Connections that want the same name at the same time share one question to the system. Node has few threads for those, and a name that
 * nobody knows, as that of a container which is down, keeps one for seconds: each redial would take another, until no upstream is reached.
 */
export function sharing(lookup: LookupFunction): LookupFunction {
  const waiting = new Map<string, Parameters<LookupFunction>[2][]>();
  return (host, options, answer) => {
    const question = JSON.stringify([host, options]);
    const others = waiting.get(question);
    if (others !== undefined) {
      others.push(answer);
      return;
    }
    const all = [answer];
    waiting.set(question, all);
    lookup(host, options, (...found) => {
      waiting.delete(question);
      for (const each of all) each(...found);
    });
  };
}
