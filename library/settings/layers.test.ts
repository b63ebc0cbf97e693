import { jest } from '@jest/globals';
import { MemoryNode } from '#services/client/cli/testing/memory-node.js';
import { Relevo } from '../index.js';
import { mergeLayers, readSnapshot, toLayers, toSources, type Layer } from './layers.js';
import { toTree } from './tree.js';
import { toVariables } from './variables.js';

const layer = (values: Record<string, string>, prefix = 'p/'): Layer =>
  new Map(Object.entries(values).map(([name, value]) => [name, { key: prefix + name, value }]));

const valuesOf = (settings: Layer) => [...settings].map(([name, { value }]) => `${name}=${value}`);

describe('reading', () => {
  let relevo: Relevo;
  beforeEach(async () => {
    relevo = await Relevo.over(new MemoryNode(), ['memory']);
    for (const key of ['base/b', 'base/c', 'prod/a', 'prod/b']) await relevo.put(key, key);
  });
  afterEach(() => relevo.close(0));

  const read = async (prefixes: string[], optional: string[] = []) =>
    valuesOf(mergeLayers(toLayers(await readSnapshot(relevo, toSources(prefixes, optional)))));

  test('a later prefix wins, and a write between two reads does not show', async () => {
    const range = relevo.range.bind(relevo);
    jest.spyOn(relevo, 'range').mockImplementationOnce(async (...args) => {
      const result = await range(...args);
      await relevo.put('prod/a', 'late');
      return result;
    });
    expect(await read(['base/', 'prod/'])).toEqual(['a=prod/a', 'b=prod/b', 'c=base/c']);
  });

  test('a prefix without permanent keys is an error, unless it is optional', async () => {
    await relevo.put('leased/b', 1, { lease: (await relevo.lease.grant(60)).lease });
    await expect(read(['base/', 'prodution/'])).rejects.toThrow(
      'no key has the prefix "prodution/"',
    );
    await expect(read(['base/', 'leased/'])).rejects.toThrow('no key without a time to live');
    expect(await read(['base/', 'leased/'], ['leased/'])).toEqual(['b=base/b', 'c=base/c']);
    await expect(read(['base/'], ['bas/'])).rejects.toThrow('must also be one of the prefixes');
  });

  test('names a key whose value is not UTF-8', async () => {
    await relevo.put('prod/x', Buffer.from([0xff]));
    await expect(read(['prod/'])).rejects.toMatchObject({ key: 'prod/x', code: 'wrong-value' });
  });
});

describe('nesting', () => {
  test.each([[{ a: '{}', 'a/b': '1' }], [{ 'a/b': '1', a: '{}' }]])(
    'a stored {} yields in %j',
    (values) => {
      const below = new Map([['b', { key: 'p/a/b', value: '1' }]]);
      expect(toTree(layer(values))).toEqual(new Map([['a', below]]));
    },
  );

  test.each([[{ a: '1', 'a/b/c': '2' }], [{ 'a/b/c': '2', a: '1' }]])(
    'names both keys of the clash in %j',
    (values) => {
      expect(() => toTree(layer(values))).toThrow(
        '"p/a" has a value, so "p/a/b/c" can\'t be nested',
      );
    },
  );

  test('refuses a key that is too deep', () => {
    expect(() => toTree(layer({ ['a/'.repeat(100)]: '1' }))).toThrow('more than 100 levels');
  });
});

describe('variables', () => {
  test('have one underscore for each other character, and a later prefix wins by that name', () => {
    const layers = [layer({ 'db/host': '1', 'größe😀': '2' }), layer({ 'db.host': '3' })];
    expect(valuesOf(toVariables(layers))).toEqual(['DB_HOST=3', 'GR__E_=2']);
    expect(valuesOf(toVariables(layers, { keepCase: true }))).toEqual(['db_host=3', 'gr__e_=2']);
  });

  test.each([
    [{ 'a/b': '1', a_b: '2' }, '"p/a/b" and "p/a_b" would both be the variable A_B'],
    [{ '2fa': '1' }, '"p/2fa" would be a variable whose name begins with a digit'],
    [{ '': '1' }, '"p/" is the prefix itself'],
    [{ a: 'x\0' }, '"p/a" has a zero byte'],
    [{ a: 'é'.repeat(65_535) }, '"p/a" is too large for a variable'],
  ])('refuses case %#', (values, message) => {
    expect(() => toVariables([layer(values)])).toThrow(message);
  });

  test.each([
    'ld/preload',
    'node-options',
    'bash_env',
    'path',
    'pythonpath',
    'optind',
    'seconds',
    'erl/aflags',
  ])('%s needs --allow', (key) => {
    const [layers, name] = [[layer({ [key]: 'x' })], key.toUpperCase().replace(/\W/, '_')];
    expect(() => toVariables(layers)).toThrow(`--allow ${name}`);
    expect(() => toVariables(layers, { keepCase: true })).toThrow('steers a loader');
    expect(valuesOf(toVariables(layers, { allow: [name] }))).toEqual([`${name}=x`]);
  });

  test('a name that only contains such a name is harmless', () => {
    expect(toVariables([layer({ 'db/path': '1', node_env: '2', 'old/x': '3' })]).size).toBe(3);
  });
});
