/** A reporter for Node's test runner that sends each result to test/run.ts. */
import { Transform } from "node:stream";
import type { TestEvent } from "node:test/reporters";
import { inspect } from "node:util";
import { ALWAYS_SELECTED, FILE_SUITE, type Message, send } from "./messages.ts";

const TOTAL = /^(tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) [\d.]+$/;
const INTERNAL_FRAME = /\n +at .*\bnode:[\w/]+:\d+:\d+\)?/g;

/** The names of the test that is being reported and of its ancestors, outermost first. */
const names: string[] = [];

function errorText(error: Error): string {
  const cause = error.cause ?? error;
  return typeof cause === "string" ? cause : inspect(cause).replace(INTERNAL_FRAME, "");
}

function messageOf({ type, data }: TestEvent): Message | null {
  if (type === "test:start") names[data.nesting] = data.name;
  if (type === "test:dequeue" && data.name !== FILE_SUITE && data.name !== ALWAYS_SELECTED)
    return { kind: "began", name: data.name };
  if (type === "test:plan" && data.nesting === 0) return { kind: "end" };
  if (type === "test:diagnostic" && !TOTAL.test(data.message)) return { kind: "diagnostic", text: data.message };
  if (type !== "test:pass" && type !== "test:fail") return null;
  if (data.name === ALWAYS_SELECTED) return null;

  const path = [...names.slice(0, data.nesting), data.name].filter((name) => name !== FILE_SUITE);
  const name = path.join(" > ") || "the file's top level or hooks";
  if (type === "test:fail" && !data.todo) {
    const { error } = data.details;
    const isReported = Reflect.get(error, "failureType") === "subtestsFailed";
    return isReported ? null : { kind: "failed", name, error: errorText(error) };
  }
  const reason = data.skip || data.todo;
  if (reason) return { kind: "skipped", name, reason: reason === true ? "no reason given" : reason };
  return data.details.type === "suite" ? null : { kind: "passed", name };
}

export default new Transform({
  writableObjectMode: true,
  transform(event: TestEvent, _encoding, done) {
    const message = messageOf(event);
    if (message !== null) send(message);
    done();
  },
});
