/**
 * The row `rollout`: three replicas under `relevo run --rollout` take a new setting. Meanwhile this process sends
 * requests to the registered replicas in turn, like a balancer that never retries.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Relevo } from '#library/index.js';
import { until } from '#tools/cluster/index.js';
import { choosePort } from '#tools/cluster/ports.js';
import type { CommandLine } from './callers.js';
import type { Sample } from './report.js';
import { commandOf, type Subject } from './subject.js';
import { TIMEOUT_MS } from './usage.js';

const REPLICAS = 3;
const SETTING = 'settings/VERSION';
const SERVICES = 'services/';
const ROLLOUT = 'rollouts/web/';
const REQUEST_INTERVAL_MS = 20;
const REQUEST_TIMEOUT_MS = 3_000;
/** It answers with its setting. Its argument is its port. */
const PROGRAM = `require('node:http')
  .createServer((_, response) => response.end(process.env.VERSION))
  .listen(process.argv[1], '127.0.0.1')`;

/** Starts the replicas, and waits until their first settings are good. */
export async function prepareRollout({
  system,
  cleanups,
}: Subject): Promise<() => Promise<Sample>> {
  const client = await system.connect?.();
  if (client === undefined || system.build === null)
    throw new Error("a rollout needs Relevo's nodes");
  cleanups.push(() => client.close());
  const command: CommandLine = [
    ...commandOf(system.build),
    `--endpoints=${system.endpoints.join()}`,
  ];
  const [program, ...options] = command;
  const waitForRollout = (): Promise<unknown> =>
    promisify(execFile)(program, [...options, 'rollout', ROLLOUT, '--expect', `${REPLICAS}`]);

  let version = 0;
  await client.put(SETTING, `${version}`);
  const ports = new Set<number>();
  while (ports.size < REPLICAS) ports.add(await choosePort(0, 'random', new Set(ports)));
  for (const port of ports) cleanups.push(startReplica(command, port));
  const areUp = async (): Promise<boolean> => (await listReplicas(client)).length === REPLICAS;
  await until('all replicas are registered', areUp, TIMEOUT_MS);
  await waitForRollout();

  return async () => {
    const startedAt = performance.now();
    await client.put(SETTING, `${++version}`);
    const failed = await requestDuring(client, waitForRollout());
    const rolloutSeconds = (performance.now() - startedAt) / 1_000;
    const versions = await Promise.all([...ports].map((port) => ask(`127.0.0.1:${port}`)));
    if (versions.some((each) => each !== `${version}`))
      throw new Error(
        `after the rollout of version ${version}, the replicas have ${versions.join()}`,
      );
    return { rolloutSeconds, failed };
  };
}

/** Returns a function that stops the replica. */
function startReplica([program, ...options]: CommandLine, port: number): () => Promise<unknown> {
  const address = `127.0.0.1:${port}`;
  const run = ['run', 'settings/', '--check', `http://${address}/`, '--rollout', ROLLOUT];
  const rest = [
    '--register',
    `${SERVICES}${port}=${address}`,
    '--',
    process.execPath,
    '-e',
    PROGRAM,
    `${port}`,
  ];
  const child = spawn(program, [...options, ...run, ...rest], { stdio: 'ignore' });
  const exited = once(child, 'exit');
  return () => {
    child.kill();
    return exited;
  };
}

/** Returns the number of failed requests. */
async function requestDuring(client: Relevo, work: Promise<unknown>): Promise<number> {
  const done = new AbortController();
  let failed = 0;
  const request = async (): Promise<void> => {
    for (let count = 0; !done.signal.aborted; count++) {
      const addresses = await listReplicas(client);
      const address = addresses[count % addresses.length];
      if (address === undefined || (await ask(address)) === null) failed++;
      await pause(REQUEST_INTERVAL_MS);
    }
  };
  await Promise.all([request(), work.finally(() => done.abort())]);
  return failed;
}

async function listReplicas(client: Relevo): Promise<string[]> {
  const { pairs } = await client.range({ prefix: SERVICES });
  return pairs.map(({ value }) => value.toString());
}

function ask(address: string): Promise<string | null> {
  return fetch(`http://${address}/`, { signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) })
    .then((response) => response.text())
    .catch(() => null);
}
