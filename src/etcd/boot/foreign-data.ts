/** Detects data directories that the server must not open: Go etcd's, and those with an unfinished restore. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { shellWord } from "../../base/shell-word.ts";
import { isBoltDatabase } from "../backup/file.ts";
import type { Config } from "../config/config.ts";
import { MEMBER_FOLDER, STORE_FILE, UNFINISHED_FOLDER } from "./folders.ts";

/** Returns why the data directory must not be opened, with instructions, or null if it may be. */
export async function whyForeignData(config: Config): Promise<string | null> {
  const { dataDir } = config;
  const unfinished = join(dataDir, UNFINISHED_FOLDER);
  if (existsSync(unfinished))
    return `a restore into ${dataDir} is running or was interrupted; if interrupted, remove ${unfinished} and restore again`;
  const database = join(dataDir, MEMBER_FOLDER, STORE_FILE);
  if (!(await isBoltDatabase(database))) return null;
  const moved = `${dataDir.replace(/\/+$/, "")}-ts`;
  const also = config.initialCluster.size > 1 ? " (restore every member from this same file)" : "";
  return (
    `${dataDir} holds Go etcd data and was not modified. Stop that etcd cleanly, convert the data${also} ` +
    `and start with --data-dir=${moved}: ${restoreCommand(config, database, moved)}`
  );
}

function restoreCommand(config: Config, database: string, dataDir: string): string {
  const { name, initialCluster, initialClusterToken, advertisePeerUrls } = config;
  const members = [...initialCluster].flatMap(([member, urls]) => urls.map(({ text }) => `${member}=${text}`));
  const args = [
    "etcd-ts",
    "snapshot",
    "restore",
    database,
    "--skip-hash-check",
    `--data-dir=${dataDir}`,
    `--name=${name}`,
    `--initial-cluster=${members.join(",")}`,
    `--initial-advertise-peer-urls=${advertisePeerUrls.join(",")}`,
    `--initial-cluster-token=${initialClusterToken}`,
  ];
  return args.map(shellWord).join(" ");
}
