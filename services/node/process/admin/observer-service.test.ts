import { EventEmitter } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ObserverService } from '../../../../proto/generated/relevo/v1/observe.js';
import { metadataOf } from '../../../../runtime/rpc/caller.js';
import { observerService } from './observer-service.js';
import { Operators } from './operators.js';

const dataDirectory = mkdtempSync(join(tmpdir(), 'relevo-observer-'));
beforeAll(() => writeFileSync(join(dataDirectory, 'vote.json'), '{}\n'));
afterAll(() => rmSync(dataDirectory, { recursive: true }));

const audited: unknown[] = [];

/** Calls a follower with a token that it does not know. Just after that, it applies a login of `user`. */
function callBeforeLogin(method: string, user: string, cancelled = false): Promise<string> {
  audited.length = 0;
  const auth = {
    enabled: true,
    userOf: (): string | undefined => undefined,
    isRoot: (name: string) => name === 'root',
  };
  const replica = {
    store: { auth },
    raft: { role: 'follower' },
    completeness: { knowsRights: true },
  };
  return new Promise((resolve) => {
    const respond = (error: { details: string } | null): void =>
      resolve(error?.details ?? 'allowed');
    const service = observerService({
      dataDirectory,
      operators: new Operators(
        replica as never,
        () => undefined,
        (record) => void audited.push(record),
      ),
      observation: { subscriberCount: 0, add: () => respond(null) } as never,
      faultInjector: { inflict: () => null, active: () => [] } as never,
    });
    const call = Object.assign(new EventEmitter().on('error', respond), {
      request: { path: 'vote.json', offset: 0, bytesMax: 100 },
      metadata: metadataOf({ token: 'fresh' }),
      cancelled,
      getPeer: () => '10.0.0.7:1',
    });
    service[method]?.(call as never, respond as never);
    setImmediate(() => (auth.userOf = () => user));
  });
}

test.each(Object.keys(ObserverService))(
  '%s waits for a login that the follower has not applied yet',
  async (method) => {
    expect(await callBeforeLogin(method, 'root')).toBe('allowed');
    expect(await callBeforeLogin(method, 'guest')).toMatch(/role root/);
  },
);

test.each(Object.keys(ObserverService))(
  '%s stops waiting when it is cancelled, and audits the denial',
  async (method) => {
    expect(await callBeforeLogin(method, 'root', true)).toMatch(/login has ended/);
    expect(audited).toMatchObject([{ refusal: 'login-expired' }]);
  },
);
