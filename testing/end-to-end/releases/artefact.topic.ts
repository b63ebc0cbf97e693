/**
 * The package as install.sh uses it: one file, unpacked outside the project. Only the `.env` in each
 * service's folder differs.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client, credentials, status } from '@grpc/grpc-js';
import { execa } from 'execa';
import { InflictRequest } from '#proto/generated/relevo/v1/observe.js';
import { chooseNodePorts, type NodePorts } from '#tools/cluster/ports.js';
import { textOf } from '../../repository/tree.js';
import { outputOf, spawnRelevo, until } from '../fixture.js';
import { writeDotEnv, type Environment } from '../service.js';
import { portsOfCluster } from '../temporary.js';
import { PACKAGE_NAME, packageFile } from './package.js';
import { INSTALL_MS_MAX } from './project.js';

const asItIs = (bytes: Buffer): Buffer => bytes;
const EMPTY = Buffer.alloc(0);
/** A health response: field 1, `status`, is 1. */
const SERVING = Buffer.from([0x08, 0x01]);
/** A reflection request: field 7, `list_services`, of one byte. */
const LIST_SERVICES = Buffer.from([0x3a, 0x01, 0x2a]);

let root: string;
let release: string;
let node: NodePorts;
let otherNode: NodePorts;
let proxy: NodePorts;
/** By the name of their folder. */
const services = new Map<string, ReturnType<typeof run>>();
const logs = new Map<string, string>();

/** Runs a program of the package in a folder below `root`. */
function run(program: string, folder: string, ...words: string[]) {
  return spawnRelevo(words, {
    program: join(release, 'lib/bin', `${program}.mjs`),
    directory: join(root, folder),
  });
}

const relevo = (...words: string[]): Promise<string> => outputOf(run('client', 'client', ...words));

function makeFolder(folder: string, settings: Environment): void {
  mkdirSync(join(root, folder));
  writeDotEnv(join(root, folder), settings);
}

function start(program: string, folder: string, settings: Environment): void {
  makeFolder(folder, settings);
  const service = run(program, folder);
  service.child.stdout?.on('data', (data: Buffer) =>
    logs.set(folder, (logs.get(folder) ?? '') + data.toString()),
  );
  services.set(folder, service);
}

async function stopAll(): Promise<void> {
  for (const { child } of services.values()) child.kill('SIGKILL');
  await Promise.all(services.values());
}

const metricsOf = async ({ httpPort }: NodePorts): Promise<string> =>
  (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();

describe('R4 the artefact, unpacked in an empty directory', () => {
  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), 'relevo-unpacked-'));
    await execa`tar -xzf ${packageFile()} -C ${root}`;
    release = join(root, 'package');
    [node, otherNode, proxy] = (await chooseNodePorts(3, portsOfCluster())) as [
      NodePorts,
      NodePorts,
      NodePorts,
    ];
    const NODES = `1=127.0.0.1:${node.port},2=127.0.0.1:${otherNode.port}`;
    start('leader', 'Michel', {
      NODES,
      NODE_ID: '1',
      NODE_NAME: 'Michel',
      DATA_DIR: './kept',
      REFLECTION: 'true',
    });
    start('follower', 'Chloé', { NODES, NODE_ID: '2', NODE_NAME: 'Chloé' });
    start('proxy', 'proxy', {
      NODES,
      PROXY_PORT: `${proxy.port}`,
      PROXY_HTTP_PORT: `${proxy.httpPort}`,
    });
    makeFolder('client', { RELEVO_ENDPOINTS: `127.0.0.1:${proxy.port}` });
    await until('all are ready', async () => {
      const urls = [node, otherNode, proxy].map(
        ({ httpPort }) => `http://127.0.0.1:${httpPort}/readyz`,
      );
      const answers = await Promise.all(urls.map((url) => fetch(url).catch(() => null)));
      return answers.every((answer) => answer?.ok === true);
    });
  }, INSTALL_MS_MAX);

  afterAll(async () => {
    await stopAll();
    rmSync(root, { recursive: true, force: true });
  });

  test('has a checksum file that matches it', () => {
    const file = packageFile();
    const sum = createHash('sha256').update(readFileSync(file)).digest('hex');
    expect(readFileSync(`${file}.sha256`, 'utf8')).toBe(`${sum}  ${PACKAGE_NAME}\n`);
  });

  test('answers a write, and a read at each node', async () => {
    expect(await relevo('set', '1', '1')).toMatch(/^OK/);
    for (const { port } of [node, otherNode])
      expect(await relevo('--node', String(port), 'get', '1')).toBe('1\n');
  });

  test('R10 shows NODE_NAME in every line of a log, and in the metrics', async () => {
    for (const [name, ports] of [
      ['Michel', node],
      ['Chloé', otherNode],
    ] as const) {
      const lines = (logs.get(name) ?? '').split('\n').slice(0, -1);
      const inLog = lines.map((line) => (JSON.parse(line) as { node: string }).node);
      const inMetrics = (await metricsOf(ports)).match(/(?<=\bnode=")[^"]*/g);
      expect([new Set(inLog), new Set(inMetrics)]).toEqual([new Set([name]), new Set([name])]);
    }
  });

  test('R10 shows NODE_NAME in cluster and inspect, and files understands it', async () => {
    expect((await relevo('cluster')).match(/^[^\t\n]+/gm)).toEqual(['Michel', 'Chloé']);
    expect(await relevo('files', 'Michel')).toContain('identity.json');
    expect(await relevo('inspect', join(root, 'Michel', 'kept'))).toContain(
      'Michel, node 1 of cluster',
    );
  });

  test('says its version', async () => {
    const { version } = JSON.parse(readFileSync(join(release, 'package.json'), 'utf8')) as {
      readonly version: string;
    };
    expect(await relevo('--version')).toContain(version);
  });

  test('contains the executable scripts that set up a host', () => {
    for (const script of ['install.sh', 'bootstrap.sh', 'upgrade.sh', 'relevo']) {
      expect(statSync(join(release, 'instance', script)).mode & 0o111).toBe(0o111);
    }
    expect(readdirSync(join(release, 'instance/systemd'))).toContain('relevo-node.service');
  });

  test('shows metrics of node and proxy', async () => {
    const [ofNode, ofProxy] = [await metricsOf(node), await metricsOf(proxy)];
    expect(ofNode + (await metricsOf(otherNode))).toMatch(/^etcd_server_is_leader 1$/m);
    expect(ofProxy).toContain('relevo_proxy_requests_total');
    // Outside a repository, the commit is not known.
    const build = /^relevo_build_info\{release="\d[^"]+",commit="([\da-f]{12}\+?)?",nodejs="\d/m;
    expect(ofNode).toMatch(build);
    expect(ofProxy).toMatch(build);
  });

  test('answers gRPC health, for which it must find a .proto file', async () => {
    const client = new Client(`127.0.0.1:${node.port}`, credentials.createInsecure());
    const answer = await new Promise((resolve, reject) => {
      client.makeUnaryRequest(
        '/grpc.health.v1.Health/Check',
        asItIs,
        asItIs,
        EMPTY,
        (error, value) => {
          if (error === null) resolve(value);
          else reject(error);
        },
      );
    });
    client.close();
    expect(answer).toEqual(SERVING);
  });

  test('cannot load the rules of a student', async () => {
    const files = readdirSync(join(root, 'package'), { recursive: true, encoding: 'utf8' });
    const programs = files.filter((file) => /\.[cm]?js$/.test(file));
    const containing = (text: string): string[] =>
      programs.filter((file) => readFileSync(join(root, 'package', file), 'utf8').includes(text));
    // A bundle keeps the names of its classes.
    expect(containing('StartRefused')).not.toEqual([]);
    expect(containing('ExerciseError')).toEqual([]);
    const { err } = await run('cluster', '.', '--exercise', 'majority');
    expect(err).toContain("unknown option '--exercise'");
  });

  test('its services load no code for fault injection', async () => {
    const client = new Client(`127.0.0.1:${node.port}`, credentials.createInsecure());
    const asked = InflictRequest.encode({ fault: { $case: 'heal', value: {} }, lastsMs: 0 });
    const refused = await new Promise<unknown>((resolve) => {
      client.makeUnaryRequest(
        '/relevo.v1.Observer/Inflict',
        asItIs,
        asItIs,
        Buffer.from(asked.finish()),
        resolve,
      );
    });
    client.close();
    expect(refused).toMatchObject({ code: status.PERMISSION_DENIED });
    // The bundler may continue a string on the next line.
    const code = (name: string): string =>
      readFileSync(join(release, 'lib/bin', name), 'utf8').replaceAll('\\\n', '');
    const loaded = new Set(['leader.mjs', 'follower.mjs', 'proxy.mjs']);
    for (const name of loaded) {
      for (const [chunk] of code(name).matchAll(/shared-\w+\.mjs/g)) loaded.add(chunk);
    }
    expect(loaded.size).toBeGreaterThan(3);
    const marker = 'unknown disk fault';
    expect(textOf('services/node/process/faults/active-faults.ts')).toContain(marker);
    expect([...loaded].filter((name) => code(name).includes(marker))).toEqual([]);
  });

  test('answers gRPC reflection, for which it must find a .proto file', async () => {
    const client = new Client(`127.0.0.1:${node.port}`, credentials.createInsecure());
    const stream = client.makeBidiStreamRequest(
      '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
      asItIs,
      asItIs,
    );
    const answer = new Promise<string>((resolve, reject) => {
      stream.once('data', (bytes: Buffer) => {
        resolve(bytes.toString('latin1'));
      });
      stream.once('error', reject);
    });
    stream.write(LIST_SERVICES);
    expect(await answer).toContain('relevo.v1.');
    stream.end();
    client.close();
  });

  // It ends the cluster, so it is the last one.
  test('relevo-node recovers the directory of a surviving node', async () => {
    await stopAll();
    expect(
      await outputOf(
        run('relevo-node', '.', 'recover', join(root, 'Michel', 'kept'), '--new-cluster'),
      ),
    ).toContain('now the first node of the new cluster');
    expect(await outputOf(run('relevo-node', '.', '--help'))).toContain('--node-id');
  });
});
