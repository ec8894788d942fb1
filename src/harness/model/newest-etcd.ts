/**
 * The newest release of Go etcd that faultline is tested with. Help, messages, defaults, tests and CI take it from
 * here. Suites and bug plans pin their own releases, so that baselines continue and bugs keep reproducing.
 */
export const NEWEST_ETCD = "3.7.5";
