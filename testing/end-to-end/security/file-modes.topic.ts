/** Other users of a host can read nothing that Relevo writes: directories have the mode 700, and files 600. */
import { chownSync, lstatSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { Cluster } from '#tools/cluster/index.js';
import { outputOf, relevo, until } from '../fixture.js';
import { portsOfCluster } from '../temporary.js';

const folder = mkdtempSync(join(tmpdir(), 'relevo-modes-'));
const at = (...names: string[]): string => join(folder, ...names);
const NODE_DIRECTORY = at('cluster', 'ada');
let cluster: Cluster;
let umask = 0;

/** The path itself, and everything below it. */
function treeOf(path: string): string[] {
  if (!lstatSync(path).isDirectory()) return [path];
  return [path, ...readdirSync(path, { recursive: true }).map((name) => join(path, String(name)))];
}

function wrongModesIn(path: string): string[] {
  return treeOf(path).flatMap((each) => {
    // A running node replaces its files.
    const stats = lstatSync(each, { throwIfNoEntry: false });
    if (stats === undefined) return [];
    const mode = (stats.mode & 0o777).toString(8);
    return mode === (stats.isDirectory() ? '700' : '600') ? [] : `${mode} ${each}`;
  });
}

describe('file modes', () => {
  beforeAll(async () => {
    // The modes must not depend on it.
    umask = process.umask(0);
    cluster = await Cluster.start({
      dataDirectory: at('cluster'),
      ports: portsOfCluster(),
      nodes: 1,
      clusterName: 'old',
      environment: { AUDIT_LOG: at('audit.jsonl'), QUIET_SNAPSHOT: '200ms' },
    });
    const client = await cluster.connect();
    await client.put('secret', 'value');
    await client.close();
    writeFileSync(at('backup'), '', { mode: 0o666 });
    await outputOf(
      relevo(['backup', at('backup'), '--force', '--endpoints', cluster.endpoints.join(',')]),
    );
  });

  afterAll(async () => {
    process.umask(umask);
    await cluster.stopAll();
    rmSync(folder, { recursive: true });
  });

  test('a running cluster: data, snapshots, locks, sockets, logs and the audit log', async () => {
    await until('there is a snapshot', () =>
      treeOf(join(NODE_DIRECTORY, 'snapshots')).some((path) => path.endsWith('.jsonl')),
    );
    expect(treeOf(at('cluster')).join('\n')).toMatch(/\.sock$/m);
    expect([at('cluster'), at('audit.jsonl')].flatMap(wrongModesIn)).toEqual([]);
  });

  test('a backup, also if it replaces a public file, and the directory that is restored from it', async () => {
    await outputOf(
      relevo(['restore', at('backup'), '--nodes', '6787=127.0.0.1:6787', at('restored', 'ada')]),
    );
    expect([at('backup'), at('restored')].flatMap(wrongModesIn)).toEqual([]);
  });

  test('a recovered directory, which belongs to the owner of the old one also if root made it', async () => {
    await cluster.stopAll();
    if (process.getuid?.() === 0) chownSync(NODE_DIRECTORY, 4_321, 4_321);
    const owner = lstatSync(NODE_DIRECTORY).uid;
    await outputOf(relevo(['recover', NODE_DIRECTORY, at('recovered'), '--new-cluster']));
    expect([NODE_DIRECTORY, at('recovered')].flatMap(wrongModesIn)).toEqual([]);
    expect(treeOf(NODE_DIRECTORY).filter((path) => lstatSync(path).uid !== owner)).toEqual([]);
  });

  test('a folder of certificates: only the certificates themselves are public', async () => {
    await outputOf(relevo(['certs', at('certs'), '--nodes', '1=ada@127.0.0.1', '--clients', 'me']));
    expect(treeOf(at('certs'))).toContain(at('certs', 'authorities', 'peer-ca.key'));
    expect(wrongModesIn(at('certs')).filter((line) => !/^644 .*\.pem$/.test(line))).toEqual([]);
  });
});
