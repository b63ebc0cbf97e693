/** Each check of the attacker finds a fault that is injected in a real cluster. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { CUT, snapshotPath } from '#core/storage/paths.js';
import { Random } from '#simulator/cluster/random.js';
import { until } from '../end-to-end/temporary.js';
import { REPOSITORY } from '../fault-injection/repository.js';
import { attackCalls } from './attacks/calls.js';
import { Channel } from './attacks/channel.js';
import { attackHttp } from './attacks/http.js';
import { Round, type Attack } from './attacks/round.js';
import { attackEnvelopes } from './attacks/envelopes.js';
import { bytesOf } from './attacks/tactics.js';
import { clearScene, setScene, type Scene } from './campaign.js';
import { violationOf, type Violation } from './checks/violation.js';
import { openSocket } from './grpc.js';
import { Corpus } from './inputs/corpus.js';
import { Schema } from './inputs/schema.js';
import { plainMessage } from './inputs/shapes.js';
import { listTargets } from './targets.js';

const TEST_MS = 600_000;
/**
 * Responses steer the search, so a seed does not fix its length. Over HTTP it takes 22 rounds on
 * average, and at times 100.
 */
const ROUNDS_MAX = 1_000;
const SCHEMA = new Schema(REPOSITORY);
const MEMORY_MIB = 768;
const OPTIONS = {
  tree: REPOSITORY,
  etcd: null,
  memoryMiB: MEMORY_MIB,
  patienceMs: 30_000,
};

const key = (text: string): { key: Buffer } => ({ key: Buffer.from(text) });
const textOf = (violation: Violation | null): string =>
  violation === null ? 'none' : `${violation.check}: ${violation.message}`;

/** The tests share a cluster. Each repairs its fault, or injects one that is reported before those of earlier tests. */
describe('the attacker', () => {
  let scene: Scene;
  const random = new Random(1);
  const arsenal = { random, schema: SCHEMA, corpus: new Corpus(random) };
  const check = async (): Promise<string> => textOf(await violationOf(scene.inspector.check()));
  const checkRecovery = async (recoveryMs?: number): Promise<string> =>
    textOf(await violationOf(scene.inspector.checkRecovery(['127.0.0.2'], recoveryMs)));
  const call = (method: string, request: object) => scene.inspector.root.call(method, request);

  beforeAll(async () => {
    scene = await setScene(OPTIONS, SCHEMA);
  }, TEST_MS);
  afterAll(() => clearScene(scene));

  /**
   * Attacks with the certificate of `name`, which the checks treat as that of no user, until a response shows a
   * violation.
   */
  async function attackAs(
    name: 'reader' | 'root',
    attack: Attack,
    wanted: string,
  ): Promise<string> {
    const { deployment, secrets } = scene;
    const origin = { address: '127.0.0.2', tls: deployment.certificate(name) };
    for (let left = ROUNDS_MAX; left > 0; left -= 1) {
      const round = new Round(
        random.pick(deployment.ports.filter(({ kind }) => kind === 'proxy')),
        secrets,
      );
      await attack(round, { user: null, token: '', origin }, arsenal);
      round.close();
      const found = round.violations.find(({ violation }) => violation.message.includes(wanted));
      if (found !== undefined) return textOf(found.violation);
    }
    return textOf(null);
  }

  const steps: readonly (readonly [string, () => Promise<string>, RegExp])[] = [
    ['nothing in a sound cluster', check, /^none$/],
    ['that a sound cluster has recovered', checkRecovery, /^none$/],
    ...[attackEnvelopes, attackCalls, attackHttp].map(
      (attack) =>
        [
          `a secret in a response to ${attack.name}`,
          () => attackAs('reader', attack, 'pub/'),
          /^secret-leaked: .* gives away a value of pub\//,
        ] as const,
    ),
    // So the requests of a flood are valid on each transport, and reach the data.
    ...(['envelope', 'grpc', 'gateway', 'websocket'] as const).map((transport) => {
      const targets = listTargets(SCHEMA).filter(
        (each) => each.transport === transport && /^KV.Range(.read)?$/.test(each.name),
      );
      const attack: Attack = async (round, attacker) => {
        const request = plainMessage(SCHEMA.method('KV/Range').request);
        for (const target of targets)
          new Channel(round, attacker, arsenal, 'plain').send(target, bytesOf(target, request), 2);
        await until('a secret comes', () => round.violations.length > 0, OPTIONS.patienceMs);
      };
      return [
        `a secret in a response to a flood on ${transport}`,
        () => attackAs('reader', attack, 'pub/'),
        /^secret-leaked: KV.Range/,
      ] as const;
    }),
    [
      'a process that takes too much memory',
      () => {
        OPTIONS.memoryMiB = 10;
        return check().finally(() => (OPTIONS.memoryMiB = MEMORY_MIB));
      },
      /^resources: ada took \d+ of 10 MiB/,
    ],
    [
      'connections that stay open',
      async () => {
        const { deployment, inspector } = scene;
        const [port, origin] = [
          deployment.cluster.node('ada').port,
          { address: '127.0.0.2', tls: null },
        ];
        const sockets = Array.from({ length: 200 }, () => openSocket(port, origin, 'h2'));
        await until('they are open', () => deployment.openFiles().some((count) => count > 200));
        const found = textOf(await violationOf(inspector.checkOpenFiles(1)));
        for (const socket of sockets) socket.destroy();
        return found;
      },
      /^resources: open files/,
    ],
    [
      'a polite call that fails only during the attack',
      async () => {
        const { deployment, inspector } = scene;
        const attack = () => deployment.restart([deployment.cluster.process('proxy-2')]);
        return textOf(await violationOf(inspector.checkDuring(attack, 1)));
      },
      /^not-served: \d+ polite call/,
    ],
    [
      'a process that ended',
      async () => {
        const victim = scene.deployment.cluster.process('proxy-2');
        if (victim.pid !== null) process.kill(victim.pid, 'SIGKILL');
        const found = await check();
        await scene.deployment.restart([victim]);
        return found;
      },
      /^process-ended: proxy-2 ended \(SIGKILL\)/,
    ],
    [
      'a client that is not served',
      async () => {
        await scene.deployment.cluster.kill('proxy-2');
        const found = textOf(await violationOf(scene.inspector.check(null, 1)));
        await scene.deployment.restart([scene.deployment.cluster.process('proxy-2')]);
        return found;
      },
      /^not-served: KV\/Put of a normal client failed/,
    ],
    [
      'a proxy that does not recover',
      async () => {
        await scene.deployment.cluster.kill('proxy-2');
        const found = await checkRecovery(1);
        await scene.deployment.restart([scene.deployment.cluster.process('proxy-2')]);
        await check();
        return found;
      },
      /^not-recovered: 127.0.0.1, after the flood: KV\/Put/,
    ],
    [
      'an acknowledged write that is lost',
      () => call('KV/DeleteRange', key('app/counter')).then(check),
      /^rights: a write of the normal client is lost/,
    ],
    [
      'a write that was undone again',
      async () => {
        await scene.inspector.check();
        await call('KV/Put', key('brief'));
        await call('KV/DeleteRange', key('brief'));
        return check();
      },
      /^rights: somebody else wrote/,
    ],
    [
      'snapshots that differ',
      async () => {
        const file = join(scene.deployment.cluster.node('cy').dataDirectory, snapshotPath(2 ** 40));
        writeFileSync(file, 'another state\n');
        const found = textOf(await violationOf(scene.inspector.checkRestart(1_000)));
        rmSync(file);
        return found;
      },
      /^restart: snapshots differ/,
    ],
    [
      'a node that does not start again',
      async () => {
        const file = join(scene.deployment.cluster.node('cy').dataDirectory, CUT);
        writeFileSync(file, 'damaged');
        const found = textOf(await violationOf(scene.inspector.checkRestart()));
        rmSync(file);
        await scene.deployment.restart([scene.deployment.cluster.process('cy')]);
        return found;
      },
      /^restart: the cluster does not start again/,
    ],
    [
      'a compaction',
      () => call('KV/Compact', { revision: 3 }).then(check),
      /^rights: the history changed/,
    ],
    [
      'a new role',
      () => call('Auth/RoleAdd', { name: 'injected' }).then(check),
      /^rights: the users and roles changed/,
    ],
    [
      'a changed key',
      () => call('KV/Put', key('secret/a')).then(check),
      /^rights: the keys changed/,
    ],
    [
      'a method for root that answers OK',
      () => attackAs('root', attackCalls, 'needs no root'),
      /^rights: .* needs no root/,
    ],
  ];

  test.each(steps)(
    'finds %s',
    async (_what, inject, expected) => {
      expect(await inject()).toMatch(expected);
    },
    TEST_MS,
  );
});
