import { once } from 'node:events';
import { inspect } from 'node:util';
import { jest } from '@jest/globals';
import { z } from 'zod';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { withSteppedClock } from '#services/client/cli/testing/stepped-clock.js';
import { Relevo, RelevoError, type SettingsError } from '../index.js';

const SCHEMA = z.object({
  db: z.object({ host: z.string(), port: z.coerce.number().positive() }),
  debug: z.stringbool().default(true),
  origins: z.array(z.string()).default([]),
});
/** Shows what a schema gets. Its answer is a promise, as the standard allows. */
const ANYTHING = { '~standard': { validate: (value: unknown) => Promise.resolve({ value }) } };

let relevo: Relevo;
const write = (values: Record<string, string>) =>
  relevo.txn({
    success: Object.entries(values).map(([key, value]) => ({ kind: 'put', key, value })),
  });

beforeEach(async () => {
  relevo = await Relevo.over(new MemoryNode(), ['memory']);
  await write({ 'base/db/host': 'db', 'base/db/port': '1', 'prod/db/port': '2' });
});
afterEach(() => relevo.close(0));

test('the schema gets text, lists and nested objects, and __proto__ is an ordinary name', async () => {
  await write({ 'x/a': '1', 'x/b': '[1, "a"]', 'x/c': '[::1]', 'x/d': '{}', 'x/__proto__/e': '' });
  const { value } = await relevo.namespace('x/').settings('', ANYTHING);
  expect(JSON.stringify(value)).toBe(
    '{"__proto__":{"e":""},"a":"1","b":[1,"a"],"c":"[::1]","d":{}}',
  );
});

test('never shows half of a transaction across two prefixes', async () => {
  await write({ 'base/db/host': '2' });
  const settings = await relevo.settings(['base/', 'prod/'], SCHEMA);
  const seen: string[] = [];
  settings.on('change', ({ db }) => seen.push(`${db.host}=${db.port}`));
  for (let n = 3; n < 30; n++) {
    await write({ 'base/db/host': `${n}`, 'prod/db/port': `${n}` });
    if (n % 9 === 0) await once(settings, 'change');
  }
  while (settings.value.db.port < 29) await once(settings, 'change');
  expect(seen.filter((text) => !/^(\d+)=\1$/.test(text))).toEqual([]);
});

test.each([
  ['prod/db/port', '', 'does not fit the schema (too small)'],
  ['base/debug', 'perhaps', 'invalid value'],
  ['prod/origins', '[a, b]', 'expected array'],
  ['base/origins', '["a", 1]', 'expected string'],
  ['prod/db', 'x', "can't be nested"],
])('keeps its value while %s is %j, and rejects at a start', async (key, value, reason) => {
  const settings = await relevo.settings(['base/', 'prod/'], SCHEMA);
  const before = settings.value;
  const invalid = once(settings, 'invalid') as Promise<[SettingsError]>;
  const [[error]] = await Promise.all([invalid, relevo.put(key, value)]);
  expect([error.key, settings.value]).toEqual([key, before]);
  expect(error.reason).toContain(reason);
  await expect(relevo.settings(['base/', 'prod/'], SCHEMA)).rejects.toMatchObject({ key });

  await write({ 'prod/debug': 'false' });
  await Promise.all([once(settings, 'change'), relevo.delete(key)]);
  expect(settings.value.debug).toBe(false);
});

test('names a missing key, and survives a schema that throws', async () => {
  await expect(relevo.settings('prod/', SCHEMA)).rejects.toMatchObject({
    key: 'prod/db/host',
    reason: '"prod/db/host" is missing',
  });
  await expect(relevo.settings('base/', z.strictObject({}))).rejects.toMatchObject({
    key: 'base/db',
  });
  const throwing = z.object({
    db: z.object({ host: z.string().transform((text) => new URL(text)) }),
  });
  await expect(relevo.settings('base/', throwing)).rejects.toThrow('the schema throws');
});

test.each([
  ['says', z.string().refine(() => false, { error: ({ input }) => String(input).toUpperCase() })],
  ['throws', z.string().transform((text): unknown => JSON.parse(text))],
])('only with showValues, an error has the value that the schema %s', async (_name, password) => {
  await relevo.put('app/password', 'hunter2');
  const printed = (showValues?: true) =>
    relevo.settings('app/', z.object({ password }), { showValues }).then(String, inspect);
  expect(await printed()).toMatch(/"app\/.*showValues/);
  expect(await printed()).not.toMatch(/hunter/i);
  expect(await printed(true)).toMatch(/hunter2/i);
});

test('says once that the settings are valid again, also if they are the old ones', async () => {
  const settings = await relevo.settings(['base/', 'prod/'], SCHEMA);
  const events: string[] = [];
  for (const name of ['change', 'invalid', 'valid'] as const)
    settings.on(name, () => events.push(name));
  for (const [port, event] of [
    ['five', 'invalid'],
    ['2', 'valid'],
    ['3', 'change'],
    ['six', 'invalid'],
    ['4', 'valid'],
  ] as const)
    await Promise.all([once(settings, event), relevo.put('prod/db/port', port)]);
  expect(events).toEqual(['invalid', 'valid', 'change', 'invalid', 'change', 'valid']);
});

test('a prefix may be empty only if it is optional', async () => {
  await expect(relevo.settings(['base/', 'prodution/'], SCHEMA)).rejects.toMatchObject({
    code: 'key-not-found',
    key: 'prodution/',
  });
  const settings = await relevo.settings(['base/', 'prod/', 'me/'], SCHEMA, { optional: ['me/'] });
  await Promise.all([once(settings, 'change'), relevo.put('me/db/host', 'mine')]);
  await Promise.all([once(settings, 'invalid'), relevo.delete({ prefix: 'prod/' })]);
  expect(settings.value.db).toEqual({ host: 'mine', port: 2 });
});

test('a key that gets a lease stops being a setting', async () => {
  await write({ 'prod/debug': 'no' });
  const settings = await relevo.settings(['base/', 'prod/'], SCHEMA);
  await Promise.all([once(settings, 'change'), relevo.put('prod/db/port', 3)]);
  const { lease } = await relevo.lease.grant(60);
  await Promise.all([once(settings, 'change'), relevo.put('prod/debug', 'no', { lease })]);
  expect(settings.value.debug).toBe(true);
});

test.each(['permission-denied', 'wrong-cluster'])('outlives %s without a listener', (code) =>
  withSteppedClock(async () => {
    const settings = await relevo.settings(['base/', 'prod/'], SCHEMA);
    const reads = jest
      .spyOn(relevo, 'range')
      .mockRejectedValue(new RelevoError(code, 'refused', ''));
    await relevo.put('prod/db/port', 3);
    await new Promise((resolve) => setTimeout(resolve, 20_000));
    expect([settings.isStale, settings.value.db.port]).toEqual([true, 2]);
    reads.mockRestore();
    await once(settings, 'fresh');
    expect([settings.isStale, settings.value.db.port]).toEqual([false, 3]);
    settings.stop();
  }),
);

test.each([
  [[], SCHEMA, 'prefixes is an empty list'],
  [['base'], SCHEMA, 'prefixes[0] has to end with a slash'],
  ['base/', {}, 'has to be a Standard Schema'],
])('refuses wrong arguments: %j', async (prefixes, schema, text) => {
  await expect(relevo.settings(prefixes, schema as typeof SCHEMA)).rejects.toThrow(text);
});
