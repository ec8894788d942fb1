/** The server's structured logger interface. Fields are plain JSON values; IDs are passed as hex strings. */
export interface Trace {
  debug(message: string, fields?: TraceFields): void;
  info(message: string, fields?: TraceFields): void;
  warn(message: string, fields?: TraceFields): void;
  error(message: string, fields?: TraceFields): void;
}

export type TraceFields = Readonly<Record<string, unknown>>;

export const SILENT: Trace = { debug() {}, info() {}, warn() {}, error() {} };
