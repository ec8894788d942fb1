/** Opens the collapsed sections of a page when its reader needs them. */

/** Expands the section that a link leads to, and all sections before the page is printed. */
export function openFoldsOnDemand(): void {
  reveal(location.hash);
  addEventListener("click", ({ target }) => reveal((target as Element).closest("a")?.getAttribute("href") ?? ""));
  addEventListener("beforeprint", () => {
    for (const details of document.querySelectorAll("section > details")) details.setAttribute("open", "");
  });
}

function reveal(link: string): void {
  const target = link.startsWith("#") ? document.getElementById(link.slice(1)) : null;
  target?.closest("details")?.setAttribute("open", "");
}
