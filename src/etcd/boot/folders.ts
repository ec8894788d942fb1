/** The layout of a data directory. */

export const MEMBER_FOLDER = "member";
/** A restore writes here, and renames it to `MEMBER_FOLDER` when it is complete. */
export const UNFINISHED_FOLDER = "member.restoring";
/** The store's path within the member folder, as in etcd. */
export const STORE_FILE = "snap/db";
