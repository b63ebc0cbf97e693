import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadNodeChoices } from '#runtime/config/index.js';
import { readRecord } from './record.js';

const folder = mkdtempSync(join(tmpdir(), 'relevo-record-'));
afterAll(() => rmSync(folder, { recursive: true }));

function startByHand(...flags: string[]) {
  return loadNodeChoices(flags, {}, folder).map((config) => {
    const { dataDirectory, clusterId, nodeId: id, name, port, peerPort, httpPort } = config;
    mkdirSync(dataDirectory, { recursive: true });
    writeFileSync(
      join(dataDirectory, 'identity.json'),
      JSON.stringify({ identity: { clusterId } }),
    );
    return { id, name, port, peerPort, httpPort };
  });
}

test('npm start continues a cluster that was started by hand without settings', () => {
  const nodes = startByHand();
  expect(readRecord(join(folder, 'data'))?.nodes).toEqual(nodes);
});

test('it leaves one with other settings alone', () => {
  startByHand('--cluster-name=shop');
  expect(() => readRecord(join(folder, 'data'))).toThrow('npm start did not make it');
});
