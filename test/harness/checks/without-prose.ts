/** Compares verdicts across releases, whose sentences may be reworded but must keep their facts. */
import { CHECK_NAMES } from "../../../src/harness/checks/catalogue.ts";
import { WATCH_CHECKS } from "../../../src/harness/checks/watch/watch.ts";

/** A number, or a name that ends in one: "14.203", "1,200", "n2", "k12". */
const NUMBER = String.raw`[a-z]*\d+(?:[.,]\d+)*`;
const FACTS_OF_CHECK = new RegExp([NUMBER, ...WATCH_CHECKS.map(({ name }) => name)].join("|"), "g");
const FACTS: Readonly<Record<string, RegExp>> = {
  headline: new RegExp([NUMBER, ...CHECK_NAMES].join("|"), "g"),
  summary: FACTS_OF_CHECK,
  text: FACTS_OF_CHECK,
};

/**
 * A JSON copy of `value` in which each headline, summary and finding text is reduced to its facts, in order: numbers,
 * members, keys, values, and the names of checks or watch rules. Everything else is unchanged.
 */
export function withoutProse<Value>(value: Value): Value {
  return JSON.parse(JSON.stringify(value), (key, field) => {
    const facts = FACTS[key];
    return facts instanceof RegExp && typeof field === "string" ? (field.match(facts) ?? []).join(" ") : field;
  });
}
