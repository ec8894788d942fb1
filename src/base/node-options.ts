/** How Node is started: the options of an etcd-ts member, which cannot be set at run time, and the command line. */

/**
 * One thread in V8's pool: the event loop often waits for V8's background work (marking, sweeping, compiling). With the
 * default of four threads in each of three members, a host with few cores stalls them for tens of milliseconds.
 */
export const MEMBER_NODE_OPTIONS: readonly string[] = ["--enable-source-maps", "--v8-pool-size=1"];

/**
 * The command that runs `script`, to which any arguments can be appended. Without the `--`, Node would look for
 * `--env-file` among them too, and take NODE_OPTIONS from that file.
 */
export function nodeCommand(node: string, options: readonly string[], script: string): readonly [string, ...string[]] {
  return [node, ...options, "--", script];
}
