/** Data directories that a start must leave as they are: Go etcd's, and one that a restore has not finished. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { shellWord } from "../../base/shell-word.ts";
import { isBoltDatabase } from "../backup/file.ts";
import type { Config } from "../config/config.ts";
import { MEMBER_FOLDER, STORE_FILE, UNFINISHED_FOLDER } from "./folders.ts";

/** Null: none of them. */
export async function whyLeftAlone(config: Config): Promise<string | null> {
  const { dataDir } = config;
  const unfinished = join(dataDir, UNFINISHED_FOLDER);
  if (existsSync(unfinished))
    return `a backup is being restored into ${dataDir}, or that was ended half-way: then remove ${unfinished} and restore it again`;
  const database = join(dataDir, MEMBER_FOLDER, STORE_FILE);
  if (!(await isBoltDatabase(database))) return null;
  const moved = `${dataDir.replace(/\/+$/, "")}-ts`;
  const also = config.initialCluster.size > 1 ? ", every member's out of this one file," : "";
  return (
    `${dataDir} holds the data of Go etcd, and is left as it is. After a clean stop of that etcd move them${also} ` +
    `and start with --data-dir=${moved}: ${commandFor(config, database, moved)}`
  );
}

function commandFor(config: Config, database: string, dataDir: string): string {
  const { name, initialCluster, initialClusterToken, advertisePeerUrls } = config;
  const founders = [...initialCluster].flatMap(([founder, urls]) => urls.map(({ text }) => `${founder}=${text}`));
  const words = [
    ...["etcd-ts", "snapshot", "restore", database, "--skip-hash-check", `--data-dir=${dataDir}`, `--name=${name}`],
    `--initial-cluster=${founders.join(",")}`,
    `--initial-advertise-peer-urls=${advertisePeerUrls.join(",")}`,
    `--initial-cluster-token=${initialClusterToken}`,
  ];
  return words.map(shellWord).join(" ");
}
