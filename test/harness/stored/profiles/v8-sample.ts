/** Builds small V8 CPU profiles for tests. */

/** A profile with one sample per stack, each written from the caller to the running function: "main work". */
export function v8Profile(stacks: readonly string[], deltaMicros: (i: number) => number = () => 1000): Uint8Array {
  const frame = (functionName: string) => ({
    functionName,
    scriptId: "1",
    url: "a.js",
    lineNumber: 0,
    columnNumber: 0,
  });
  const nodes = new Map([["", { id: 1, callFrame: frame("(root)"), children: [] as number[] }]]);
  const samples = stacks.map((stack) => {
    let path = "";
    for (const name of stack.split(" ")) {
      const parent = nodes.get(path);
      path += ` ${name}`;
      if (nodes.has(path)) continue;
      parent?.children.push(nodes.size + 1);
      nodes.set(path, { id: nodes.size + 1, callFrame: frame(name), children: [] });
    }
    return nodes.get(path)?.id;
  });
  const timeDeltas = samples.map((_, i) => deltaMicros(i));
  return Buffer.from(JSON.stringify({ nodes: [...nodes.values()], startTime: 0, endTime: 0, samples, timeDeltas }));
}
