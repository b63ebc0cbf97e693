/** Callers without a login, or without the right to write. Each function returns a text for the report. */
import { gzipSync } from 'node:zlib';
import { ALL_METHODS } from '#core/api/methods.js';
import { PROGRAM } from '#core/identity/versions.js';
import { until } from '#tools/cluster/index.js';
import { attackCalls } from '../../attacker/attacks/calls.js';
import { attackHttp } from '../../attacker/attacks/http.js';
import { Round } from '../../attacker/attacks/round.js';
import { attackEnvelopes } from '../../attacker/attacks/envelopes.js';
import { Secrets } from '../../attacker/checks/secrets.js';
import { frame, openCall, openConnection } from '../../attacker/grpc.js';
import { Corpus } from '../../attacker/inputs/corpus.js';
import type { Port } from '../../attacker/deployment.js';
import { PASSWORD } from '../systems/users.js';
import type { Activity } from './activity.js';
import { IGNORE_RESPONSES } from './reads.js';
import { ATTACKER_ADDRESS, LARGE_VALUE, STEP_MS_MAX, TINY_VALUE, type Scene } from './scene.js';

/** The random requests of the hostile client, to the proxy and to a node. */
export async function sendHostileRequests({ scene, world, isOver }: Activity): Promise<string> {
  // The number of rounds depends on the speed of the machine, and must not change the later activities.
  const random = world.random.fork();
  const arsenal = { random, schema: scene.schema, corpus: new Corpus(random) };
  const secrets = new Secrets();
  secrets.add('a password', PASSWORD);
  secrets.add('a value', TINY_VALUE.toString());
  let requests = 0;
  const attackPort = async (kind: Port['kind'], number: number): Promise<void> => {
    const round = new Round({ name: kind, kind, number }, secrets);
    const user = random.pick([null, 'reader'] as const);
    const attacker = {
      user,
      token: '',
      origin: scene.originOf(user ?? 'stranger', ATTACKER_ADDRESS),
    };
    const attacks = [attackCalls, attackEnvelopes, ...(kind === 'proxy' ? [attackHttp] : [])];
    await Promise.all(attacks.map((attack) => attack(round, attacker, arsenal)));
    round.close();
    requests += round.inputs.length;
    world.problems.push(...round.violations.map(({ violation }) => violation.message));
  };
  do {
    const { port } = random.pick(scene.cluster.nodes);
    await Promise.all([attackPort('proxy', scene.proxyPort), attackPort('node', port)]);
  } while (!isOver());
  return `${requests} requests`;
}

/** A caller without a login sends requests that are cheap to send and expensive to keep, and stays connected. */
export async function hoardMemory({ scene, isOver }: Activity): Promise<string> {
  const origin = scene.originOf('stranger', ATTACKER_ADDRESS);
  const proxy = openConnection(scene.proxyPort, origin);
  const connections = [
    proxy,
    ...scene.cluster.nodes.map(({ port }) => openConnection(port, origin)),
  ];
  const open = (connection: typeof proxy, method: string, headers = {}) =>
    openCall(
      connection,
      { ':path': scene.schema.method(method).path, ...headers },
      IGNORE_RESPONSES,
    );
  const nest = (inner: object): object => ({
    success: Array<object>(30).fill({ request_txn: inner }),
  });
  const reads = waitingReads(scene, 'KV/Range', { key: Buffer.from('a') }, 8_000);
  const transactions = waitingReads(scene, 'KV/Txn', nest(nest(nest({}))), 140);
  for (const connection of connections) {
    for (const bytes of [reads, transactions]) open(connection, 'Envelopes/Connect')?.write(bytes);
  }
  // Logins wait for their turn. The padding is a field that their message does not have.
  const padding = scene.encode('KV/Txn', { failure: [{ request_put: { value: LARGE_VALUE } }] });
  const login = scene.encode('Auth/Authenticate', { name: 'nobody', password: 'a guess' });
  const padded = frame(gzipSync(Buffer.concat([login, padding])), 1);
  const unfinished = frame(LARGE_VALUE).subarray(0, -1);
  for (let left = 100; left > 0; left -= 1) {
    open(proxy, 'Auth/Authenticate', { 'grpc-encoding': 'gzip' })?.end(padded);
    open(proxy, 'KV/Put')?.write(unfinished);
  }
  await until('the attack is over', isOver, STEP_MS_MAX);
  for (const connection of connections) connection.destroy();
  return 'waiting reads, padded logins and unfinished requests';
}

/** The messages of a session whose reads wait for a revision that never comes. */
function waitingReads(scene: Scene, name: string, request: object, count: number): Buffer {
  const greeting = {
    kind: 'PEER_KIND_CLIENT',
    protocol: PROGRAM.protocol,
  };
  const read = {
    kind: 'REQUEST_KIND_READ',
    method: ALL_METHODS.find(({ path }) => path.endsWith(name))?.number,
    payload: scene.encode(name, request),
    min_revision: 2 ** 40,
    timeout_ms: 600_000,
  };
  const messages = Array.from({ length: count }, (_, at) => ({
    requests: [{ ...read, id: at + 1 }],
  }));
  return Buffer.concat(
    [{ greeting }, ...messages].map((each) => scene.frame('Envelopes/Connect', each)),
  );
}
