/** What holds for every method of the library. The cases follow from its classes, and from the table of methods. */
import { ALL_METHODS, methodWithNumber, type NodeMethodName } from '#core/api/methods.js';
import { RequestKind } from '#core/envelope/frames.js';
import { Relevo } from './index.js';
import {
  AgreeingServer,
  argumentsFor,
  attempt,
  LIBRARY_METHODS,
  withOptions,
  type Attempt,
  type LibraryMethod,
} from './testing/library-methods.js';

/** The methods of our nodes that the library does not send, and why. */
const NOT_SENT: Partial<Record<NodeMethodName, string>> = {
  Compact: 'the nodes compact their history by themselves',
  AuthStatus: 'DescribeAuth has it',
  UserGet: 'DescribeAuth has it',
  UserList: 'DescribeAuth has it',
  RoleGet: 'DescribeAuth has it',
  RoleList: 'DescribeAuth has it',
  CheckRights: 'only proxies ask it',
  DescribeCluster: 'it is not in the public API',
  RenewLeases: 'only proxies ask it',
  ListAlarms: 'only proxies ask it',
  ChangeAlarm: 'only proxies ask it',
  DescribeMembers: 'only proxies ask it',
  ChangeMember: 'it is not in the public API',
  SetReadOnly: 'it is not in the public API',
  TransferLeadership: 'it is not in the public API',
  Snapshot: "it has etcd's format; the library makes backups as text",
  HeldRange: 'it is sent only if a response lacks its pairs',
  ListLeaseKeys: 'timeToLive sends it with the option keys',
};

test('the library sends every method that our nodes answer', async () => {
  const server = new AgreeingServer();
  await (await Relevo.over(server, ['server'], { user: { name: 'ada', password: 'pw' } })).close();
  const requests = [...server.sent];
  for (const method of LIBRARY_METHODS) {
    for (const args of await argumentsFor(method))
      requests.push(...(await attempt(method, args)).sent);
  }
  const sent = new Set(requests.map(({ method }) => methodWithNumber(method)?.name));
  const missing = ALL_METHODS.filter(({ name, route }) => route !== 'proxy' && !sent.has(name));
  expect(missing.map(({ name }) => name).sort()).toEqual(Object.keys(NOT_SENT).sort());
});

const attemptsWith = (method: LibraryMethod, args: readonly unknown[], options: object) =>
  Promise.all(withOptions(args, options).map((all) => attempt(method, all)));

const writesOf = ({ sent }: Attempt): string[] =>
  sent
    .filter(({ kind }) => kind === RequestKind.write)
    .map(({ session, sequence }) => `${session}:${sequence}`);

describe.each(LIBRARY_METHODS)('$name', (method) => {
  test('sends nothing if its signal is aborted', async () => {
    // A watch ends without an error.
    const cancelled = { code: 'cancelled', outcome: 'not-done' };
    const error: unknown = method.name === 'watch' ? undefined : expect.objectContaining(cancelled);
    for (const args of await argumentsFor(method)) {
      const attempts = await attemptsWith(method, args, { signal: AbortSignal.abort() });
      expect(attempts).toContainEqual({ sent: [], error });
    }
  });

  test('passes its timeout on, and if it is one write, its request id', async () => {
    for (const args of await argumentsFor(method)) {
      const plain = await attempt(method, args);
      const isOneWrite = plain.sent.length === 1 && writesOf(plain).length === 1;
      const options = { timeoutMs: 20_000, ...(isOneWrite && { requestId: '7:9' }) };
      const attempts = await attemptsWith(method, args, method.name === 'watch' ? {} : options);
      const seen = attempts
        .filter(({ sent }) => sent.length > 0)
        .map((each) => ({
          isLimited: each.sent.every(
            ({ kind, timeoutMs }) => kind === RequestKind.watch || timeoutMs <= 20_000,
          ),
          writes: isOneWrite ? writesOf(each) : [],
        }));
      expect(seen).toContainEqual({ isLimited: true, writes: isOneWrite ? ['7:9'] : [] });
    }
  });
});
