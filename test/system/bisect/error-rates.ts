/**
 * Simulates bisections with fixed seeds, prints the figures of docs/results/gate.md, and fails if more than 5 %
 * of a scenario's answers are wrong or missing. The argument is the number of bisections for each of the 32 commits.
 */
import { measure, SCENARIOS } from "../../harness/reproduce/bisect/simulation.ts";

const percent = (share: number): string => `${(share * 100).toFixed(1)} %`;

for (const [name, scenario] of Object.entries(SCENARIOS)) {
  const { wrong, missing, exact, runs, builds } = await measure(scenario, Number(process.argv[2] ?? 20));
  const answers = `${percent(wrong)} wrong, ${percent(missing)} missing, ${percent(exact)} exact`;
  console.log(`${name}: ${answers}; ${runs.toFixed(0)} runs, ${builds.toFixed(0)} builds`);
  if (wrong + missing > 0.05) process.exitCode = 1;
}
