/** The names of the files in workloads/targets. Every command loads this module, so it imports nothing. */
export const SHIPPED_TARGETS: readonly string[] = ["kine", "kine-postgres", "grpc-proxy"];
