/** The file system interface, implemented by the real disk and by the simulator. */

/**
 * The files of one data directory. Names are relative to it and separated by "/". Methods reject with the system error.
 * Nothing is durable before `sync`: a crash keeps any subset of the unsynced writes, and a create, rename or remove is
 * durable only after `syncDirectory`.
 */
export interface Disk {
  /** Also creates missing parent directories. */
  makeDirectory(name: string): Promise<void>;
  /** The sorted entries of a directory; empty if it does not exist. */
  list(directory: string): Promise<readonly string[]>;
  /** Opens a file for reading and writing. Rejects with ENOENT if it is missing and `create` is false. */
  open(name: string, options: OpenOptions): Promise<DiskFile>;
  read(name: string): Promise<Uint8Array>;
  rename(from: string, to: string): Promise<void>;
  remove(name: string): Promise<void>;
  syncDirectory(directory: string): Promise<void>;
  /** Free space; Infinity if the file system does not report it, as some network file systems do not. */
  freeBytes(): Promise<number>;
}

export interface OpenOptions {
  readonly create: boolean;
  /**
   * Each write is durable when it resolves (O_DSYNC), which saves a separate sync call. `truncate` still needs `sync`.
   */
  readonly synced?: boolean;
}

export interface DiskFile {
  size(): Promise<number>;
  /** Returns fewer than `length` bytes only at the end of the file. */
  read(offset: number, length: number): Promise<Uint8Array>;
  /** Writes all of `bytes` at `offset`, or rejects: a short write is an error. Once it resolves, they may be reused. */
  write(bytes: Uint8Array, offset: number): Promise<void>;
  /** Makes every write that resolved before this call durable (fdatasync). */
  sync(): Promise<void>;
  truncate(size: number): Promise<void>;
  close(): Promise<void>;
}
