/** `relevo doctor` on a real cluster, with and without problems. */
import { hostname } from 'node:os';
import { join } from 'node:path';
import { relevo, sharedCluster, type Fixture } from '../fixture.js';

interface Found {
  readonly grade: string;
  readonly what: string;
  readonly seen: string;
  readonly remedy: string;
}

let fixture: Fixture;

type Kind = 'node' | 'proxy' | 'client';

/** Only the settings that a host of each kind has. */
function settingsOf(kind: Kind): Record<string, string> {
  const { cluster } = fixture;
  const [ada] = cluster.nodes;
  const nodes = cluster.nodes.map(
    ({ id, port, peerPort }) => `${id}=127.0.0.1:${port}/${peerPort}`,
  );
  const certificates = (path: string) => ({ TLS_DIR: join(cluster.dataDirectory, 'tls', path) });
  const NODES = nodes.join(',');
  switch (kind) {
    case 'node':
      return {
        NODE_ID: '6787',
        NODES,
        DATA_DIR: ada?.dataDirectory ?? '',
        ...certificates('nodes/ada'),
      };
    case 'proxy':
      return { NODES, ...certificates('proxies/proxy') };
    case 'client':
      return { RELEVO_ENDPOINTS: cluster.endpoints[0] ?? '', ...certificates('nodes/ada') };
  }
}

/** Runs the doctor as on a host of this kind, with changed settings. The doctor detects the kind itself. */
async function doctor(
  changed: Record<string, string> = {},
  kind: Kind = 'node',
): Promise<{ status: number | null; found: Found[] }> {
  const environment = { ...settingsOf(kind), ...changed };
  const { status, out, err } = await relevo(['doctor', '-o', 'json'], {
    directory: fixture.directory,
    environment,
  });
  if (out === '') throw new Error(err);
  return { status, found: JSON.parse(out) as Found[] };
}

const named = (found: readonly Found[], what: string): Found | undefined =>
  found.find((each) => each.what === what);

/** A busy host, or one with little free space, gets warnings about what the doctor measures. */
function expectAllWell(status: number | null, found: readonly Found[]): void {
  const problems = found.filter(({ grade }) => grade === 'bad' || grade === 'warn');
  const isMeasured = ({ grade, what }: Found) =>
    grade === 'warn' && /^(disk|port|clock) /.test(what);
  expect(problems.filter((each) => !isMeasured(each))).toEqual([]);
  expect(status).toBe(problems.length === 0 ? 0 : 1);
}

describe('relevo doctor', () => {
  beforeEach(async () => {
    fixture = await sharedCluster({ tls: true });
  });

  test('a healthy cluster has no findings', async () => {
    const { status, found } = await doctor();
    expectAllWell(status, found);
    const looked = found.map(({ what }) => what);
    for (const what of [
      'Node.js',
      'peer certificate',
      'disk space',
      'disk latency',
      'clocks',
      'health',
      'releases',
    ]) {
      expect(looked).toContain(what);
    }
    expect(named(found, 'port for peers of bob')?.seen).toMatch(/connected to/);
  });

  test.each(['node', 'proxy', 'client'] as const)(
    'the settings that a %s has are enough, with TLS as well',
    async (kind) => {
      const { status, found } = await doctor({}, kind);
      expectAllWell(status, found);
      expect(named(found, 'clocks')?.seen).toBe(
        `ada, bob, cy${kind === 'client' ? ', proxy' : ''} and this host agree`,
      );
      const skipped = found.filter(({ grade }) => grade === 'skipped').map(({ what }) => what);
      expect(skipped).toEqual(kind === 'client' ? ['list of nodes', 'archive'] : []);
    },
  );

  test('a warning is enough for an error status', async () => {
    const { status, found } = await doctor({ PORT: '1' });
    expect([status, named(found, 'settings')?.grade]).toEqual([1, 'warn']);
  });

  test('a proxy says what it advertises, and names the setting if it has to guess', async () => {
    const settings = { PROXY_HOST: '0.0.0.0' };
    const guessed = await doctor(settings, 'proxy');
    expect(named(guessed.found, 'advertised addresses')?.seen).toBe(`${hostname()}:2379`);
    expect(named(guessed.found, 'settings')?.seen).toContain('set PROXY_ENDPOINTS');

    const { status, found } = await doctor({ ...settings, PROXY_ENDPOINTS: 'a,b:1' }, 'proxy');
    expectAllWell(status, found);
    expect(named(found, 'advertised addresses')?.seen).toBe('a:2379, b:1');
  });

  test('each problem is named, with what to do', async () => {
    const { cluster, directory } = fixture;
    await cluster.kill('cy');
    const [ada, bob] = cluster.nodes;
    const NODES = [
      `6787=127.0.0.1:${ada?.port}/${ada?.peerPort}`,
      `6788=127.0.0.1:${bob?.port}/${bob?.peerPort}`,
      '6789=no-such-host.invalid:1',
    ].join(',');
    const { status, found } = await doctor({ NODES, TLS_DIR: directory, CLUSTER_NAME: 'other' });
    expect(status).toBe(1);
    expect(named(found, 'name of node 6789')).toMatchObject({
      grade: 'bad',
      remedy: expect.stringMatching(/NODES/) as string,
    });
    expect(named(found, 'server certificate')?.grade).toBe('bad');
    for (const { grade, remedy } of found)
      if (grade === 'warn' || grade === 'bad') expect(remedy).not.toBe('');
  });

  test('the wrong cluster, a list of other nodes and a node that is gone are told apart', async () => {
    await fixture.cluster.kill('cy');
    const { status, found } = await doctor({ CLUSTER_NAME: 'other' });
    // One more failure would stop writes.
    expect(status).toBe(6);
    expect(named(found, 'cluster')).toMatchObject({ grade: 'bad' });
    expect(named(found, 'port for clients of cy')?.seen).toMatch(/connection refused/);
    expect(named(found, 'clocks')?.seen).toBe('ada, bob and this host agree');
    expect(named(found, 'node cy')).toMatchObject({ grade: 'bad', seen: 'unreachable' });
    expect(named(found, 'health')?.seen).toContain('one more failure stops writes');
  });
});
