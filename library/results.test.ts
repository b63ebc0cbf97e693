/** Results print and convert as Node's own values do. */
import { inspect } from 'node:util';
import { runInNewContext } from 'node:vm';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { Relevo } from './index.js';

let relevo: Relevo;

beforeEach(async () => {
  relevo = await Relevo.over(new MemoryNode(), ['memory']);
});

afterEach(() => relevo.close(100));

const asJson = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

test.each(['', 'shop/'])('pairs and changes in the namespace %j', async (prefix) => {
  const keys = prefix === '' ? relevo : relevo.namespace(prefix);
  const { revision } = await keys.put('name', 'bób');
  const pair = await keys.get('name');
  expect([pair?.key, pair?.value, pair].map(String)).toEqual(['name', 'bób', 'bób']);
  await keys.delete('name');
  const { changes } = await keys.history('name');
  expect(changes.map(String)).toEqual(['put name', 'delete name']);
  expect(changes.map(({ keyText }) => keyText)).toEqual(['name', 'name']);
  expect(asJson(changes)).toMatchObject([
    { kind: 'put', key: 'name', revision, pair: { value: 'bób' } },
    { kind: 'delete', key: 'name', revision: revision + 1 },
  ]);
  expect(inspect(changes)).toContain("text: 'bób'");
});

test('JSON has a lease id of 64 bits as text', async () => {
  const lease = 2n ** 62n + 1n;
  const granted = await relevo.lease.grant(60, { lease });
  const results = [granted, await relevo.lease.timeToLive(lease), ...(await relevo.lease.list())];
  expect(asJson(results)).toMatchObject([1, 2, 3].map(() => ({ lease: String(lease) })));
});

test('bytes may come from another realm', async () => {
  const bytes = runInNewContext('Uint8Array.of(255, 0)') as Uint8Array;
  await relevo.put(bytes, bytes);
  expect((await relevo.get(bytes))?.value.toString('hex')).toBe('ff00');
  expect((await relevo.delete(bytes)).deleted).toBe(1);
});
