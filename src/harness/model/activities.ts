/** The names of the activities and states that several kinds, or a kind and a build, refer to. */

export const START = "start";
export const COMPACTION = "compaction";
export const DEFRAGMENTATION = "defragmentation";
export const BACKUP = "backup";
export const SENDING_SNAPSHOT = "sending a snapshot";
export const RECEIVING_SNAPSHOT = "receiving a snapshot";
export const MEMBERSHIP_CHANGE = "membership change";
export const JOINING = "joining";
export const LAGGING_CLIENT = "lagging client";

export const MEMBER_DOWN = "member down";
export const PARTIAL_PARTITION = "partial partition";
export const FAST_CLOCK = "fast clock";
