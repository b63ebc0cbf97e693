/**
 * The TypeScript examples in docs/clients.md, as they are printed there. A comment `prints:` has the expected output.
 */
import { readFileSync } from 'node:fs';
import { format } from 'node:util';
import { compileFunction } from 'node:vm';
import { transform } from 'esbuild';
import * as library from '#services/client/package/index.js';
import { emptyCluster, ownCluster } from '../fixture.js';

const page = readFileSync(new URL('../../../docs/clients.md', import.meta.url), 'utf8');
const examples = page.split(/^## /m).flatMap((section) => {
  const [title = ''] = section.split('\n', 1);
  return [...section.matchAll(/^```ts\n(.*?)^```/gms)].map(
    ([, code = '']) => [title, code] as const,
  );
});
const isAboutTls = ([title]: readonly string[]): boolean => title === 'TLS and logins';

/** Returns the lines that the example prints. `given`: variables that it may use. */
async function run(code: string, given: object): Promise<readonly string[]> {
  const body = code.replace(/^import (\{.*\}) from 'relevo';$/m, 'const $1 = library;');
  const built = await transform(`async function example() {\n${body}\n}`, {
    loader: 'ts',
    target: 'es2022',
  });
  const printed: string[] = [];
  const log = (...values: unknown[]): number => printed.push(format(...values));
  const scope = { library, console: { log, error: log }, ...given };
  const start = compileFunction(`${built.code}\nreturn example();`, Object.keys(scope));
  await (start as (...values: unknown[]) => Promise<void>)(...Object.values(scope));
  return printed;
}

const promised = (code: string): readonly string[] =>
  [...code.matchAll(/\/\/ prints: (.*)/g)].map(([, text = '']) => text);

describe('the examples of the library', () => {
  test('are found', () => {
    expect([examples.length > 6, examples.filter(isAboutTls).length]).toEqual([true, 1]);
  });

  test.each(examples.filter((each) => !isAboutTls(each)))('%s', async (_, code) => {
    const { cluster, connect } = await emptyCluster({ nodes: 1 });
    const local = code.replace('127.0.0.1:2379', cluster.endpoints.join());
    expect(await run(local, { relevo: await connect() })).toEqual(promised(code));
  });

  test.each(['shop', 'relevo'])(
    'the pages of %s have each key once, at one revision',
    async (name) => {
      const client = await (await emptyCluster({ nodes: 1 })).connect();
      const keyspace = name === 'shop' ? client.namespace('shop/') : client;
      if (name === 'shop') for (const key of ['shop', 'shop0']) await client.put(key, 'outside');
      // One page ends with a key that is not ASCII, and one with a binary key. The next possible key follows each.
      const keys = [Buffer.from('é'), Buffer.of(0xff)].flatMap((start) =>
        Array.from({ length: 125 }, (_, zeros) => Buffer.concat([start, Buffer.alloc(zeros)])),
      );
      await Promise.all(keys.map((key, index) => keyspace.put(key, index)));
      let pageCount = 0;
      const range: typeof client.range = async (selector, options) => {
        expect(++pageCount).toBeLessThanOrEqual(3);
        const result = await keyspace.range(selector, options);
        await keyspace.delete({ all: true });
        return result;
      };
      const code = examples.find(([title]) => title === 'A long list in pages')?.[1] ?? '';
      const printed = await run(code, { relevo: { namespace: () => ({ range }) } });
      expect(printed).toEqual(keys.map((key, index) => `${key.toString()} ${index}`));
    },
  );

  test('TLS and logins', async () => {
    const { cluster, connect } = await ownCluster({ nodes: 1, tls: true });
    const { auth } = await connect();
    await auth.addRole('app');
    await auth.permit('app', 'read-write', { prefix: 'app/' });
    await auth.addUser('app', 'a password');
    await auth.grantRole('app', 'app');
    await auth.enable('secret');
    const code = (examples.find(isAboutTls)?.[1] ?? '')
      .replace(/proxy-\d:2379/g, cluster.endpoints.join())
      .replace(
        "{ directory: 'certs/clients/app' }",
        JSON.stringify({ directory: cluster.tlsDirectory }),
      );
    await run(code, { process: { env: { APP_PASSWORD: 'a password' } } });
    const root = await connect(undefined, { user: { name: 'root', password: 'secret' } });
    expect((await root.get('app/started'))?.text).toBe('yes');
  });
});
