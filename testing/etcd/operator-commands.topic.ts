/** The commands of etcdctl that concern members, through a proxy and directly at etcd. */
import { dirname, join } from 'node:path';
import { execa, execaSync } from 'execa';
import { ETCD, ETCD_VERSION, proxyBefore, sharedEtcd } from '../end-to-end/etcd-fixture.js';
import { until } from '../end-to-end/fixture.js';
import { needs } from '../jest/needs.js';
import { metricsAt } from './metrics.js';
import { isNewest } from './releases.js';

const ETCDCTL = join(dirname(ETCD), 'etcdctl');
const isInstalled =
  ETCD_VERSION !== '' && !execaSync(ETCDCTL, ['version'], { reject: false }).failed;

async function etcdctl(line: string) {
  const words = ['--command-timeout=30s', '--dial-timeout=30s', ...line.split(' ')];
  const { exitCode, stdout, stderr } = await execa(ETCDCTL, words, {
    reject: false,
    stripFinalNewline: false,
  });
  // The lines in JSON are the log of the client.
  return { exit: exitCode, stdout, stderr: stderr.replaceAll(/^\{.*\n/gm, '') };
}

const column = ({ stdout }: { stdout: string }, at: number): string[] =>
  stdout
    .trim()
    .split('\n')
    .map((row) => row.split(', ')[at] ?? '');

async function countCalls(address: string, method: string): Promise<number> {
  const metrics = await metricsAt(address);
  return Number(
    new RegExp(`^grpc_server_started_total.*"${method}".* (\\d+)$`, 'm').exec(metrics)?.[1] ?? 0,
  );
}

async function throughProxy() {
  const etcd = await sharedEtcd();
  const { endpoint, directory } = await proxyBefore(etcd);
  const proxied = (line: string) => etcdctl(`--endpoints ${endpoint} ${line}`);
  const direct = (line: string) => etcdctl(`--endpoints ${etcd.addresses.join()} ${line}`);
  const isAnyDown = async () => (await proxied('member list')).stdout.includes('is-down');
  /** In the order of `etcd.addresses`. */
  const readIds = async () => column(await direct('endpoint status'), 1);
  return { etcd, endpoint, directory, proxied, direct, isAnyDown, readIds };
}

describe('etcdctl', () =>
  needs('etcd-server and etcd-client', isInstalled)('through a proxy', () => {
    test('member list differs only in the client URLs', async () => {
      const { etcd, endpoint, proxied, direct } = await throughProxy();
      const expected = etcd.addresses.reduce(
        (text, address) => text.replace(`${address},`, `${endpoint},`),
        (await direct('member list')).stdout,
      );
      expect((await proxied('member list')).stdout.replaceAll(/:0+/g, ':')).toBe(expected);
    });

    test('endpoint status --cluster has one row for each member', async () => {
      const { proxied, direct } = await throughProxy();
      const line = 'endpoint status --cluster';
      expect(column(await proxied(line), 1)).toEqual(column(await direct(line), 1));
    });

    test.each([
      ['defrag', 'Defragment'],
      ['endpoint hashkv', 'HashKV'],
    ])('%s --cluster reaches each member once', async (line, method) => {
      const { etcd, proxied } = await throughProxy();
      const count = () => Promise.all(etcd.addresses.map((address) => countCalls(address, method)));
      const expected = (await count()).map((calls) => calls + 1);
      expect(await proxied(`${line} --cluster`)).toMatchObject({ exit: 0 });
      expect(await count()).toEqual(expected);
    });

    test('the URL of a member that does not exist is refused', async () => {
      const { endpoint } = await throughProxy();
      const address = endpoint.replace(':', ':0000');
      expect((await etcdctl(`--endpoints ${address} defrag`)).stderr).toContain('no such member');
    });

    test.each([
      'alarm list',
      'alarm disarm',
      'member remove 77',
      'member promote 77',
      'member update 77 --peer-urls=http://127.0.0.1:1',
      'move-leader 77',
      ...(isNewest(ETCD_VERSION)
        ? ['downgrade validate 3.6', 'downgrade enable 3.4', 'downgrade cancel']
        : []),
    ])('%s prints what it prints at etcd', async (line) => {
      const { proxied, direct } = await throughProxy();
      expect(await proxied(line)).toEqual(await direct(line));
    });

    test.each(['defrag', 'endpoint hashkv'])(
      '%s is refused with a command that reaches each member',
      async (line) => {
        const { etcd, proxied } = await throughProxy();
        const { exit, stdout, stderr } = await proxied(line);
        expect([exit, stdout]).toEqual([1, '']);
        const advised = await etcdctl(/members: etcdctl ([^)\n]+)/.exec(stderr)?.[1] ?? '');
        expect(advised.exit).toBe(0);
        for (const address of etcd.addresses) expect(advised.stdout).toContain(address);
      },
    );

    test('right after move-leader, the status and the snapshot come from the new leader', async () => {
      const { etcd, directory, proxied, readIds } = await throughProxy();
      for (const [at, id] of (await readIds()).entries()) {
        expect(await proxied(`move-leader ${id}`)).toMatchObject({ exit: 0 });
        expect(column(await proxied('endpoint status'), 1)).toEqual([id]);
        expect(await proxied(`snapshot save ${join(directory, id)}`)).toMatchObject({
          exit: 0,
        });
        expect(await countCalls(etcd.addresses[at] ?? '', 'Snapshot')).toBe(1);
      }
    });

    test('a learner is added, updated and removed, and is not promoted before it has the data', async () => {
      const { proxied, readIds } = await throughProxy();
      const ids = await readIds();
      const { stdout } = await proxied('member add dee --learner --peer-urls=http://127.0.0.1:1');
      const [, id = ''] = /Member +(\w+) added/.exec(stdout) ?? [];
      expect((await proxied(`member promote ${id}`)).stderr).toContain('in sync with leader');
      await proxied(`member update ${id} --peer-urls=http://127.0.0.1:2`);
      expect((await proxied('member list')).stdout).toContain(
        `${id}, unstarted, , http://127.0.0.1:2, ,`,
      );
      await proxied(`member remove ${id}`);
      expect(column(await proxied('member list'), 0).sort()).toEqual(ids.toSorted());
    });

    test('health and status of the cluster fail while a member is down, and name it', async () => {
      const { etcd, proxied, isAnyDown, readIds } = await throughProxy();
      const lines = ['endpoint health --cluster', 'endpoint status --cluster'];
      const ids = await readIds();
      await etcd.member(0).kill();
      await until('the proxy has lost the member', isAnyDown);
      const results = lines.map((line) =>
        proxied(`--command-timeout=3s --dial-timeout=3s ${line}`),
      );
      for (const { exit, stderr } of await Promise.all(results)) {
        expect(exit).not.toBe(0);
        expect(stderr).toContain(`member-${ids[0] ?? ''}-is-down`);
      }
      expect(await proxied('endpoint health')).toMatchObject({ exit: 0 });
      await etcd.member(0).start();
      await until('the member is back', async () => !(await isAnyDown()));
      for (const line of lines) expect(await proxied(line)).toMatchObject({ exit: 0 });
    });
  }));
