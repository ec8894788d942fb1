/** Renders the report of a capacity benchmark. */
import { capacityDocument } from "../../../../../src/harness/bench/capacity/report/document.ts";
import type { CapacityResult } from "../../../../../src/harness/model/capacity.ts";
import { resultPage } from "../../../../../src/harness/report/document/page.ts";

export const capacityPage = (result: CapacityResult): Promise<string> => resultPage(capacityDocument(result, "."));
export const withoutScripts = (page: string): string => page.replace(/<script>.*?<\/script>/gs, "");
