/** What crash signatures and sanitizers' reports both need to know about the lines of a member's log. */

/** Whether the line is an entry of etcd's log, as opposed to part of a stack trace. */
export function isLogEntry(line: string): boolean {
  return /^\{"level":|^(?:raft)?\d{4}[-/]\d\d[-/]\d\d /.test(line);
}

/** Removes a Go module's major version from a frame, since it does not name the package: "raft/v3.stepFollower". */
export function withoutMajorVersion(frame: string): string {
  return frame.replace(/\/v\d+\./, ".");
}
