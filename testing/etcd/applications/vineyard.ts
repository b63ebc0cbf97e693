/** Two servers of Vineyard, which share the descriptions of their objects through etcd. */
import { equal } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { until } from '#tools/cluster/index.js';
import { REPOSITORY } from '../../fault-injection/repository.js';
import type { Kit } from '../clients/clients.js';
import { startProcess, type Application } from './application.js';

export const VINEYARD: Kit = {
  folder: '../applications/python',
  versions: 'cat requirements.txt',
  needs: ['python3'],
  download: 'python3 -m venv packages && packages/bin/pip install --quiet -r requirements.txt',
  build: 'ln -sf packages/lib/python*/site-packages/vineyard/bdist/vineyardd .',
};
const BUILT = join(REPOSITORY, 'results', 'applications', 'python');

/** Each server uses another proxy. */
export async function startVineyard(
  folder: string,
  endpoints: readonly string[],
): Promise<Application> {
  const sockets: string[] = [];
  for (const [at, endpoint] of endpoints.entries()) {
    const socket = join(folder, `vineyard-${at + 1}`);
    const options = [`--socket=${socket}`, `--etcd_endpoint=http://${endpoint}`, '--size=64M'];
    startProcess(join(BUILT, 'vineyardd'), [...options, '--norpc'], `${socket}.log`);
    sockets.push(socket);
    // A server replaces its client of etcd when another one joins, and can crash if it is taking the lock then.
    const hasSeen = (each: string): boolean =>
      readFileSync(`${each}.log`, 'utf8').includes(`Instance join: ${at}`);
    await until('Vineyard has started', () => sockets.every(hasSeen));
  }
  const script = [join(BUILT, 'rounds.py'), ...sockets];
  const python = join(BUILT, 'packages/bin/python');
  const { stdin, stdout } = startProcess(python, script, join(folder, 'rounds.log'), true);
  if (stdin === null || stdout === null) throw new Error('rounds.py has no pipes');
  const lines = createInterface(stdout)[Symbol.asyncIterator]();
  equal((await lines.next()).value, 'ready', 'rounds.py has not connected');
  return {
    name: 'Vineyard',
    prefix: 'vineyard/',
    async round() {
      stdin.write('\n');
      equal((await lines.next()).value, 'ok', 'a round of Vineyard has failed');
    },
  };
}
