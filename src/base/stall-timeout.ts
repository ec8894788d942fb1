/** The one timeout after which a server stops keeping memory and history for a client at the expense of others. */

/** A client has stalled when it has read nothing for this long. A shorter pause may be a garbage collection. */
export const STALL_TIMEOUT_MS = 5000;
