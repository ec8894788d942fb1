/** Node options for starting an etcd-ts member. They can only be set on the command line, not at run time. */

/**
 * One thread in V8's pool: the event loop often waits for V8's background work (marking, sweeping, compiling). With the
 * default of four threads in each of three members, a host with few cores stalls them for tens of milliseconds.
 */
export const MEMBER_NODE_OPTIONS: readonly string[] = ["--enable-source-maps", "--v8-pool-size=1"];
