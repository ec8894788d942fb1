/** How an image target is written: `etcd@image:REF` for Go etcd, and `ts@image:REF` for etcd-ts. */
import type { ImageSource } from "../model/plan.ts";

const IMAGE_TARGET = /^(?:etcd|ts)@image:/;
/** A reference becomes part of the path of a request to the engine, so it has only Docker's characters. */
const REFERENCE = /^(?!.*\.\.)[a-zA-Z0-9][\w.:/@-]{0,500}$/;

export const IMAGE_NEEDS_DOCKER = "an image runs only in containers: add --runtime docker";

/** Whether `text` names an image, whether or not the rest of it is valid. */
export function isImageTarget(text: string): boolean {
  return IMAGE_TARGET.test(text);
}

/** Parses an image target without its suffixes. Returns null if it is invalid, or another form of target. */
export function parseImage(text: string): ImageSource | null {
  const reference = text.replace(IMAGE_TARGET, "");
  return isImageTarget(text) && REFERENCE.test(reference) ? { kind: "image", reference } : null;
}

/** Explains why `parseImage` rejected `text`. Returns null if it is another form of target. */
export function whyNotImage(text: string): string | null {
  const [prefix] = IMAGE_TARGET.exec(text) ?? [];
  return prefix === undefined ? null : `${JSON.stringify(text)} must name an image, as in ${prefix}NAME:TAG`;
}

export function formatImage(name: "etcd" | "ts", { reference }: ImageSource): string {
  return `${name}@image:${reference}`;
}
