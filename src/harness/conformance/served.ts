/** Remembers what a store has served during a row, which tells a call that it lacks from one odd error. */
import type { Codec, Method } from "../../base/codec.ts";
import { type MessageCodec, valueIn } from "../../proto/wire.ts";
import { isDefault } from "./pattern.ts";

/** A row under load sends thousands of requests, in a few forms. */
const REQUESTS_PER_METHOD_MAX = 32;

export class ServedRequests {
  readonly #byMethod = new Map<string, unknown[]>();

  add<Request, Response>({ path }: Method<Request, Response>, request: Request): void {
    const requests = this.#byMethod.get(path) ?? [];
    this.#byMethod.set(path, requests);
    if (requests.push(request) > REQUESTS_PER_METHOD_MAX) requests.shift();
  }

  /** Whether a served request had every option that this one has, whatever its keys, values and ids. */
  hasLike<Request, Response>(method: Method<Request, Response>, request: Request): boolean {
    const needed = optionsOf(method.request, request);
    return (this.#byMethod.get(method.path) ?? []).some((served) => {
      const options = new Set(optionsOf(method.request, served));
      return needed.every((option) => options.has(option));
    });
  }
}

/** The paths of the fields that are set. Each value of an enum is an option of its own. */
function optionsOf<Message>(codec: Codec<Message>, message: unknown): readonly string[] {
  return (codec as MessageCodec<Message>).fields().flatMap((field) => {
    const { name, values, message: inner } = field;
    const value = valueIn(field, message);
    if (values !== undefined) return [`${name}=${value}`];
    if (isDefault(value)) return [];
    if (inner === undefined) return [name];
    return [value].flat().flatMap((item, i) => {
      const path = `${name}[${i}]`;
      return [path, ...optionsOf(inner, item).map((option) => `${path}.${option}`)];
    });
  });
}
