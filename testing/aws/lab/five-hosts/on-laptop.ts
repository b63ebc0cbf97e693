/** `npm run aws` on the lab's laptop. It asks the lab for its instances, at the address in LAB_URL, instead of AWS. */
import { homedir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import type { Cloud } from '#deploy/aws/command/cloud.js';
import { runCommand } from '#deploy/aws/command/commands.js';

const ask =
  <Answer>(method: keyof Cloud) =>
  async (argument?: unknown): Promise<Answer> => {
    const body = JSON.stringify({ method, argument });
    const response = await fetch(process.env['LAB_URL'] ?? '', { method: 'POST', body });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as Answer;
  };

const cloud: Cloud = {
  label: 'relevo in the lab',
  folder: join(homedir(), '.relevo', 'a folder with spaces'),
  chooseType: () => Promise.resolve('t3.micro'),
  findSubnets: () => Promise.resolve(['lab']),
  hasStack: ask('hasStack'),
  prepareStack: ask('prepareStack'),
  list: ask('list'),
  launch: ask('launch'),
  start: ask('start'),
  terminate: ask('terminate'),
  remove: ask('remove'),
};

await runCommand(() => Promise.resolve(cloud));
