import { clientProxy, peerProxy } from "../../cluster/proxies.ts";

/** What one sends to another on the connections that a proxy carries. */
export interface Line {
  readonly proxy: string;
  readonly stream: "upstream" | "downstream";
  readonly from: string;
  readonly to: string;
}

/** All that one member sends to another: on the connections it opens, and on those that the other does. */
export function peerLines(from: string, to: string): readonly Line[] {
  return [
    { proxy: peerProxy(from, to), stream: "upstream", from, to },
    { proxy: peerProxy(to, from), stream: "downstream", from, to },
  ];
}

/** Between a member and its clients, both ways. */
export function clientLines(member: string): readonly Line[] {
  const proxy = clientProxy(member);
  return [
    { proxy, stream: "upstream", from: "clients", to: member },
    { proxy, stream: "downstream", from: member, to: "clients" },
  ];
}

/** Each once. */
export function proxiesOf(lines: readonly Line[]): readonly string[] {
  return [...new Set(lines.map(({ proxy }) => proxy))];
}
