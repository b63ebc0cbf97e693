/** Reads values from the metrics of running processes. */

type Processes = readonly { readonly httpPort: number }[];

/** The sum over all processes and labels. Throws if no process has the metric. */
export async function sumOfMetric(processes: Processes, name: string): Promise<number> {
  const lines = (await scrape(processes))
    .join('\n')
    .split('\n')
    .filter((line) => line.startsWith(`${name}{`) || line.startsWith(`${name} `));
  if (lines.length === 0) throw new Error(`no process has the metric ${name}`);
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

function scrape(processes: Processes): Promise<string[]> {
  return Promise.all(
    processes.map(async ({ httpPort }) =>
      (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text(),
    ),
  );
}
