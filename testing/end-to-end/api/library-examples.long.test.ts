/** The TypeScript examples in docs/clients.md, as they are printed there. A comment `prints:` has the expected output. */
import { readFileSync } from 'node:fs';
import { format } from 'node:util';
import { compileFunction } from 'node:vm';
import ts from 'typescript';
import * as library from '../../../services/client/package/index.js';
import { sharedCluster, withCluster } from '../temporary.js';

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
  const compilerOptions = { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ESNext };
  const body = code.replace(/^import (\{.*\}) from 'relevo';$/m, 'const $1 = library;');
  const { outputText } = ts.transpileModule(`async function example() {\n${body}\n}`, {
    compilerOptions,
  });
  const printed: string[] = [];
  const log = (...values: unknown[]): number => printed.push(format(...values));
  const scope = { library, console: { log, error: log }, ...given };
  const start = compileFunction(`${outputText}\nreturn example();`, Object.keys(scope));
  await (start as (...values: unknown[]) => Promise<void>)(...Object.values(scope));
  return printed;
}

const promised = (code: string): readonly string[] =>
  [...code.matchAll(/\/\/ prints: (.*)/g)].map(([, text = '']) => text);

describe('the examples', () => {
  const shared = sharedCluster({ nodes: 1 });

  test('are found', () => {
    expect([examples.length > 6, examples.filter(isAboutTls).length]).toEqual([true, 1]);
  });

  test.each(examples.filter((each) => !isAboutTls(each)))('%s', async (_, code) => {
    const { cluster, connect } = shared();
    const local = code.replace('127.0.0.1:2379', cluster.endpoints.join());
    expect(await run(local, { relevo: await connect() })).toEqual(promised(code));
  });
});

test('the example with TLS and a login', () =>
  withCluster({ nodes: 1, tls: true }, async ({ cluster, connect }) => {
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
  }));
