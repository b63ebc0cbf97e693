/**
 * Builds the image, and runs compose.yaml with Docker: the commands of docs/operate.md, and failovers
 * under checked writes.
 */
import assert from 'node:assert/strict';
import { exec, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { Command } from 'commander';
import { Relevo } from '#library/index.js';
import { until } from '#tools/cluster/index.js';
import { Load } from '../load/load.js';
import { isPortFree } from '#tools/cluster/ports.js';
import type { LoadRecord } from '../load/load-record.js';
import { readReplica, verifyData } from '../load/verdict.js';
import { REPOSITORY } from '../fault-injection/repository.js';

const ENDPOINT = '127.0.0.1:2379';
const NODES = ['ada', 'bob', 'cy'];
const WRITES_PER_STEP = 50;
const WAIT_MS_MAX = 180_000;
const COMMAND_MS_MAX = 1_200_000;
/** Each is a fault of the leader's container, and its repair. */
const FAULTS = [
  ['docker compose kill cy', 'docker compose up --wait --force-recreate cy'],
  ['docker compose pause cy', 'docker compose unpause cy'],
] as const;

const { arm } = new Command('npm run test:long -- containers')
  .option('--arm', 'run the node cy on Arm, and ada on x86', false)
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse()
  .opts<{ arm: boolean }>();

const obstacle = await findObstacle();
if (obstacle !== null) {
  console.log(`NOT RUN: ${obstacle}`);
  process.exit(77);
}

const composeFiles = [
  'compose.yaml',
  'testing/containers/snapshots.yaml',
  ...(arm ? ['testing/containers/arm.yaml'] : []),
];
const shell = {
  cwd: mkdtempSync(join(tmpdir(), 'relevo-containers-')),
  timeout: COMMAND_MS_MAX,
  env: {
    ...process.env,
    // This name keeps the test away from the volumes of the user's own cluster.
    COMPOSE_PROJECT_NAME: 'relevo-test',
    COMPOSE_FILE: composeFiles.map((file) => join(REPOSITORY, file)).join(delimiter),
  },
};
process.on('exit', cleanUp);
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(1));

await run('docker compose down --volumes');
await run('docker compose build');
const dashboard = /http:\S+#token=\S+/.exec(await runExample('relevo set'))?.[0];
assert(dashboard !== undefined, 'the example must print the address of the dashboard');
if (arm) {
  assert.equal(await run('docker compose exec -T ada node --print process.arch'), 'x64');
  assert.equal(await run('docker compose exec -T cy node --print process.arch'), 'arm64');
}
await checkCommands();
const record = await writeDuringFaults();
await checkData(record);
await checkSnapshots();

await run('docker compose down');
await run('docker compose up --wait');
await checkDashboard(new URL(dashboard));
await checkData(record);

await runExample('relevo backup');
await runExample('relevo restore');
await checkData(record);
console.log(
  `${record.writesAcknowledged} writes, none failed, lost or doubled; longest pause ${Math.round(record.longestGapMs)} ms; ` +
    `equal data${arm ? ' on x86 and Arm' : ''} after ${FAULTS.length} failovers, a restart and a restore`,
);

/** Returns why this machine cannot run the test, or null. */
async function findObstacle(): Promise<string | null> {
  const works = (line: string): boolean => spawnSync(line, { shell: true }).status === 0;
  if (!works('docker info'))
    return 'no Docker engine answers. Start Docker, or try a private engine: npm run test:long -- --only containers arm';
  if (!works('docker compose version') || !works('docker buildx version'))
    return 'Docker needs its plugins compose and buildx';
  for (const port of [2379, 8080])
    if (!(await isPortFree(port))) return `compose.yaml needs the port ${port}, which is in use`;
  for (const image of arm ? ['linux/amd64 node', 'linux/arm64 arm64v8/node'] : []) {
    const line = `docker run --rm --platform ${image}:24-trixie-slim true`;
    if (!works(line)) return `Docker must run images for x86 and for Arm, but this fails: ${line}`;
  }
  return null;
}

function cleanUp(exitCode: number): void {
  const compose = (words: string) =>
    spawnSync(`docker compose ${words}`, { ...shell, shell: true, encoding: 'utf8' });
  if (exitCode !== 0) console.log(compose('logs --tail 20').stdout);
  compose('down --volumes --rmi local --timeout 0');
  rmSync(shell.cwd, { recursive: true });
}

/** Returns the standard output of a shell command. Rejects unless its exit status is 0. */
async function run(line: string): Promise<string> {
  console.log(`$ ${line}`);
  const running = promisify(exec)(line, shell);
  running.child.stdin?.end();
  return (await running).stdout.trim();
}

function relevo(service: string, words: string): Promise<string> {
  return run(`docker compose exec -T ${service} relevo ${words}`);
}

/** A slow host gets warnings, and so the exit status 1. */
async function doctor(service: string): Promise<string> {
  const findings = await relevo(service, 'doctor || test $? = 1');
  assert.doesNotMatch(findings, /^BAD/m);
  return findings;
}

/** Runs the example for Compose in docs/operate.md that contains `text`. */
function runExample(text: string): Promise<string> {
  const page = readFileSync(join(REPOSITORY, 'docs/operate.md'), 'utf8');
  const example = page.match(/(?<=```sh\n)docker compose[^`]+/g)?.find((it) => it.includes(text));
  assert(example !== undefined, `docs/operate.md has no example for Compose with "${text}"`);
  return run(`set -e\n${example.trim()}`);
}

async function checkCommands(): Promise<void> {
  assert.match(await doctor('proxy'), /^ok +list of nodes/m);
  assert.match(await doctor('cy'), /disk space: .* \/data\/cy/);
  assert.match(await relevo('bob', 'get greeting'), /hello/);
  assert.match(await relevo('bob', 'inspect'), /greeting/);
}

async function checkDashboard({ origin, hash }: URL): Promise<void> {
  const headers = { 'x-dashboard-token': hash.replace('#token=', '') };
  assert.equal((await fetch(`${origin}/api/state`, { headers })).status, 200);
  assert.equal((await fetch(`${origin}/api/state`)).status, 401);
}

function waitUntilHealthy(): Promise<void> {
  return waitForSuccess('all nodes are healthy', 'cluster');
}

function waitForSuccess(description: string, words: string): Promise<void> {
  const succeeds = () => relevo('proxy', words).then(Boolean, () => false);
  return until(description, succeeds, WAIT_MS_MAX);
}

async function writeDuringFaults(): Promise<LoadRecord> {
  const client = await Relevo.connect(ENDPOINT);
  const load = new Load({ clients: [client], callers: 4, writesPerSecond: 10, prefix: 'load/' });
  const waitForWrites = (): Promise<void> => {
    const wanted = load.record.writesAcknowledged + WRITES_PER_STEP;
    return until('writes succeed', () => load.record.writesAcknowledged >= wanted, WAIT_MS_MAX);
  };
  load.start();
  for (const [fault, repair] of FAULTS) {
    // A transfer is given up if its target is still behind, and an emulated node is slow.
    await waitForSuccess('cy has taken over', 'transfer cy');
    await waitForWrites();
    assert.match(await relevo('proxy', 'leader'), /^cy\b/m);
    await run(fault);
    await waitForWrites();
    assert.match(await relevo('proxy', 'leader'), /^(ada|bob)\b/m);
    await run(repair);
    await waitUntilHealthy();
  }
  const record = await load.stop();
  await client.close();
  assert.deepEqual([...record.failures, ...record.staleReads], []);
  return record;
}

/** The cluster must have exactly the acknowledged writes, on each node. */
async function checkData(record: LoadRecord): Promise<void> {
  await waitUntilHealthy();
  const client = await Relevo.connect(ENDPOINT);
  const replica = await readReplica(client, 'the cluster', record.prefix);
  await client.close();
  assert.deepEqual(verifyData(record, [replica]), { lost: [], doubled: [], unexpected: [] });
  assert.match(await relevo('proxy', 'inspect --cluster'), /^equal: all 3 nodes/m);
}

/** Each node writes a snapshot when the cluster is idle. These files must have the same bytes. */
async function checkSnapshots(): Promise<void> {
  await relevo('proxy', 'set last-key 1');
  const script = `cd $DATA_DIR/snapshots; until file=$(grep -ls last-key *.jsonl); do sleep 1; done; sha256sum $file | head -1`;
  const checksums = await Promise.all(
    NODES.map((node) => run(`docker compose exec -T ${node} timeout 300 sh -c '${script}'`)),
  );
  assert.match(checksums.join('\n'), /^(\w{64} .+)\n\1\n\1$/);
}
