/** The form of a request: its method and its options, whatever its keys, values and ids. */
import type { Codec, Method } from "../../base/codec.ts";
import { type MessageCodec, valueIn } from "../../proto/wire.ts";
import { isDefault } from "./pattern.ts";
import type { RequestForm } from "./result.ts";

export function formOf<Request, Response>(method: Method<Request, Response>, request: Request): RequestForm {
  return [method.path, ...optionsOf(method.request, request)];
}

/**
 * The paths of the fields that are set. Each value of an enum is an option of its own, and so is each length of a list,
 * because some stores accept only certain shapes of transaction.
 */
function optionsOf<Message>(codec: Codec<Message>, message: unknown): readonly string[] {
  return (codec as MessageCodec<Message>).fields().flatMap((field) => {
    const { name, values, message: inner } = field;
    const value = valueIn(field, message);
    if (values !== undefined) return [`${name}=${value}`];
    if (inner === undefined) return isDefault(value) ? [] : [name];
    const items = isDefault(value) ? [] : [value].flat();
    const nested = items.flatMap((item, i) => optionsOf(inner, item).map((option) => `${name}[${i}].${option}`));
    return [`${name}.length=${items.length}`, ...nested];
  });
}
