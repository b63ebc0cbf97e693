/**
 * Runs the traffic of etcd's robustness tests as the load of a case, and gets the verdict of their validation. The
 * program is testing/etcd/clients/go/robustness.
 */
import { spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { GO_ROBUSTNESS } from '../../bench/etcd/go-programs.js';
import type { RobustnessTraffic } from '../case.js';
import type { System } from '../systems/system.js';

interface Verdict {
  readonly summary: string;
  readonly problems: readonly string[];
}

/**
 * Resolves when the traffic runs, with a function that ends it and returns the violations. Both reject if the program
 * fails. It also ends with this process, which closes its input.
 */
export async function startRobustness(
  traffic: RobustnessTraffic,
  { endpoints, hardware }: System,
): Promise<() => Promise<readonly string[]>> {
  const logFile = join(hardware.directory, 'robustness.log');
  const log = openSync(logFile, 'w');
  const { stdin, stdout } = spawn(GO_ROBUSTNESS, [traffic, endpoints.join()], {
    cwd: hardware.directory,
    stdio: ['pipe', 'pipe', log],
  });
  closeSync(log);
  if (stdin === null || stdout === null) throw new Error('the program has no pipes');

  const lines = createInterface(stdout)[Symbol.asyncIterator]();
  const nextLine = async (): Promise<string> => {
    const line = await lines.next();
    if (line.done === true) throw new Error(`etcd's robustness tests have ended; see ${logFile}`);
    return line.value;
  };
  await nextLine();
  return async () => {
    stdin.end();
    const { summary, problems } = JSON.parse(await nextLine()) as Verdict;
    console.log(`etcd's robustness tests, traffic ${traffic}: ${summary}`);
    return problems.map((problem) => `${problem}; see ${logFile}`);
  };
}
