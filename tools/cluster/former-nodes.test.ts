import * as fs from 'node:fs';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { LOCK_FILE } from '#runtime/lifecycle/lock/record.js';
import { nodeId } from '#core/raft/index.js';
import { IDENTITY, type Identity } from '#core/storage/index.js';
import { encodeIdentity } from '#core/storage/metadata-files.js';
import { FORMAT } from '#core/storage/sealed-line.js';
import { chooseNodeName, planLayout, type Layout } from './layout.js';
import { wipe } from './record.js';

let folder: string;
let layout: Layout;
beforeEach(async () => {
  folder = fs.mkdtempSync(join(tmpdir(), 'relevo-former-'));
  layout = await planLayout({ dataDirectory: folder, ports: 'random' });
  fs.mkdirSync(join(folder, 'logs'));
  addNode('ada');
});
afterEach(() => fs.rmSync(folder, { recursive: true }));

function addNode(directory: string, differences: Partial<Identity> = {}): void {
  const identity: Identity = {
    format: FORMAT,
    clusterId: 'relevo-00000001',
    nodeId: nodeId(1),
    name: directory,
    storeId: 'store',
    voters: [],
    askedToLead: false,
    ...differences,
  };
  fs.mkdirSync(join(folder, directory));
  fs.writeFileSync(join(folder, directory, IDENTITY), encodeIdentity(identity));
}

const addLog = (name: string): void => fs.writeFileSync(join(folder, 'logs', `${name}.log`), '');

test('a wipe removes each node that the cluster has had, and nothing else', async () => {
  addNode('removed');
  addNode('by-hand', { name: 'zed', directory: 'by-hand' });
  addNode('before-restore', { clusterId: 'relevo-00000002' });
  addNode('damaged');
  fs.writeFileSync(join(folder, 'damaged', IDENTITY), 'x');
  addNode('copy', { name: 'ada' });
  addNode('foreign', { clusterId: 'relevo-00000003' });
  addNode('shop', { clusterId: 'shop-00000001' });
  fs.mkdirSync(join(folder, 'notes'));
  for (const name of ['before-restore', 'damaged', 'shop', 'notes']) addLog(name);

  await wipe(folder);
  expect(fs.readdirSync(folder).sort()).toEqual(['copy', 'foreign', 'notes', 'shop']);
});

test('nothing is removed if a new node would get the data of another cluster', async () => {
  addNode('dan', { clusterId: 'relevo-00000002' });
  const nextNodes = layout.record.nodes.map((node) => ({ ...node, name: 'dan' }));
  await expect(wipe(folder, nextNodes)).rejects.toThrow('the new node dan needs that folder');
  expect(fs.readdirSync(folder)).toContain('ada');
});

test('nothing is removed while a former node runs', async () => {
  const running = createServer().listen(0, '127.0.0.1').unref();
  await once(running, 'listening');
  addNode('dan', { address: `127.0.0.1:${(running.address() as AddressInfo).port}` });
  const lock = { token: 'token', state: 'held', processId: process.pid };
  fs.writeFileSync(join(folder, 'dan', LOCK_FILE), JSON.stringify({ lock }));
  await expect(wipe(folder)).rejects.toThrow('still runs');

  await once(running.close(), 'close');
  await wipe(folder);
  expect(fs.readdirSync(folder)).toEqual([]);
});

test('a new node does not get the folder of a removed one', () => {
  addNode('dan');
  expect(chooseNodeName(6791, layout)).toBe('eve');
});
