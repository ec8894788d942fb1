/** Finds the dead links, anchors and pictures of Markdown pages, in the repository or in an installed package. */
import { readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";

const withoutCodeBlocks = (text: string): string => text.replace(/^ *(`{3,}|~{3,}).*\n[\s\S]*?^ *\1$/gm, "");

/** The anchors that GitHub generates for a page's headings. A repeated heading gets the suffix -1, -2 and so on. */
function anchorsOf(text: string): readonly string[] {
  const slugs = [...withoutCodeBlocks(text).matchAll(/^#{1,6} +(.+)$/gm)].map(([, heading = ""]) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-"),
  );
  return slugs.map((slug, i) => {
    const earlier = slugs.slice(0, i).filter((other) => other === slug).length;
    return earlier === 0 ? slug : `${slug}-${earlier}`;
  });
}

/** The destination of an inline link or picture, of a link's definition, and of an HTML link or picture. */
const DESTINATION = /(?:\]\(|^ {0,3}\[[^\]^]+\]: +|<(?:a|img)\b[^>]*\b(?:href|src)=")([^)\s"]+)/gm;

/** Whether `link` leads to a file, folder or anchor inside `root`. `link` is a normalized path from `root`. */
export function resolves(link: string, root = "."): boolean {
  const [path = "", anchor] = link.split("#");
  const stats = path.startsWith("../") ? undefined : statSync(join(root, path), { throwIfNoEntry: false });
  if (stats === undefined) return false;
  return anchor === undefined || (stats.isFile() && anchorsOf(readFileSync(join(root, path), "utf8")).includes(anchor));
}

/** Returns the links without a scheme in `text` that do not resolve. `text` is that of `file`, a path under `root`. */
export function brokenLinks(file: string, text: string, root = "."): readonly string[] {
  const prose = withoutCodeBlocks(text).replace(/`[^`\n]*`/g, "");
  const links = [...prose.matchAll(DESTINATION)].map(([, link = ""]) => link);
  return links.filter((link) => {
    if (/^[a-z]+:/.test(link)) return false;
    return link.startsWith("#") ? !anchorsOf(text).includes(link.slice(1)) : !resolves(join(dirname(file), link), root);
  });
}

/** Returns "FILE: LINK" for each broken link in `files`, which are paths under `root`. */
export function brokenLinksIn(files: readonly string[], root = "."): readonly string[] {
  return files.flatMap((file) =>
    brokenLinks(file, readFileSync(join(root, file), "utf8"), root).map((link) => `${file}: ${link}`),
  );
}
