import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { loadNodeChoices, loadNodeConfig } from '#runtime/config/index.js';
import { createCluster } from '#services/client/cli/backup/new-cluster.js';
import { freshCommand, readRecord } from './record.js';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'relevo-record-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function restore(...flags: string[]): Promise<string> {
  const config = loadNodeConfig(['--node-id=6787', '--node-name=ada', ...flags], {}, folder);
  return createCluster(config, (write) => write([]));
}

test('npm start continues a cluster that another command has created without settings', async () => {
  await restore();
  const nodes = loadNodeChoices([], {}, folder).map(
    ({ nodeId: id, name, port, peerPort, httpPort }) => ({ id, name, port, peerPort, httpPort }),
  );
  expect(readRecord(join(folder, 'data'))?.nodes).toEqual(nodes);
});

test.each(['--cluster-name=shop', '--nodes=6787=127.0.0.1:6787'])(
  'it says how to start one with %s',
  async (flag) => {
    await restore(flag);
    expect(() => readRecord(join(folder, 'data'))).toThrow(
      'npm start did not make it; start each of its nodes with npm run follower',
    );
  },
);

test('the command that deletes data names each directory but the default', () => {
  expect(freshCommand(resolve('data'))).toBe('npm start -- --fresh');
  expect(freshCommand('/my data')).toBe("npm start -- --data '/my data' --fresh");
});
