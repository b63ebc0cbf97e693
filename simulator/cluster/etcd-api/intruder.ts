/**
 * A client that tries what it may not do, and guesses passwords. Once authentication is enabled,
 * none of that may succeed.
 */
import type { MethodName } from '#core/api/methods.js';
import { decode } from '#core/protobuf/index.js';
import { AuthenticateResponse, WatchResponse } from '#proto/generated/messages.js';
import { PropertyBroken } from '../invariants/index.js';
import type { Administrator } from './administrator.js';
import { ApiClient, encoded, type ClientSetup, type Script } from './client.js';
import { passwordOf, RIGHTS } from './users.js';

type Attempt = readonly [MethodName, Uint8Array];

/** Not even for eve. */
const FORBIDDEN: readonly Attempt[] = [
  ['Put', encoded('Put', { key: 'lock/1', value: 'eve' })],
  ['Range', encoded('Range', { key: 'a', rangeEnd: 'z' })],
  ['Txn', encoded('Txn', { failure: [{ requestDeleteRange: RIGHTS.eve }] })],
  ['Watch', encoded('Watch', { createRequest: { key: 'a', rangeEnd: 'z' } })],
  ['Unlock', encoded('Unlock', { key: 'lock/1' })],
  ['Campaign', encoded('Campaign', { name: 'election', lease: 1 })],
  ['Observe', encoded('Observe', { name: 'election' })],
  ['UserGrantRole', encoded('UserGrantRole', { user: 'eve', role: 'root' })],
  ['ChangeMember', encoded('ChangeMember', { action: 'add', address: 'eve:1' })],
  ['TransferLeadership', encoded('TransferLeadership', {})],
];
/** This request is allowed only for eve, and only as long as her login lasts. */
const ALLOWED: Attempt = ['Range', encoded('Range', RIGHTS.eve)];
const GUESSES = ['guess', 'secret', '12345'].map((password) =>
  encoded('Authenticate', { name: 'root', password }),
);
const PAUSE_MS = 150;

export class Intruder extends ApiClient {
  /** eve's last token, and when it arrived. */
  private login = { token: '', at: 0 };

  constructor(
    setup: ClientSetup,
    private readonly administrator: Administrator,
    /** Whether a running node has not applied the entry that enabled authentication. */
    private readonly hasNodeWithoutUsers: () => boolean,
  ) {
    super(setup, 'eve');
  }

  protected *work(): Script {
    const { random } = this;
    while (this.calling) {
      yield* this.pause(random.exponential(PAUSE_MS));
      if (!this.administrator.hasEnabled) continue;
      const { token, at } = this.login;
      if (token === '') yield* this.logIn();
      else if (at < (this.administrator.loginsEndedAt.get('eve') ?? 0)) {
        yield* this.mustFail(token, ALLOWED, 'a login that has ended');
        this.login = { token: '', at: 0 };
      } else if (random.chance(0.2)) {
        for (let count = 0; count < 3; count++) this.run(this.guess());
      } else if (random.chance(0.3)) {
        yield* this.mustFail(
          random.pick(['', 'forged']),
          random.pick([ALLOWED, ...FORBIDDEN]),
          'no login',
        );
      } else yield* this.mustFail(token, random.pick(FORBIDDEN), "eve's login");
    }
  }

  private *logIn(): Script {
    const request = encoded('Authenticate', { name: 'eve', password: passwordOf('eve') });
    const result = yield* this.callWith('', 'Authenticate', request);
    if (result.outcome !== 'ok') return;
    this.login = { token: decode(AuthenticateResponse, result.payload).token, at: this.world.now };
  }

  /** Many guesses are cancelled before their result is known. */
  private *guess(): Script {
    yield* this.pause(this.random.exponential(30));
    const guess = this.random.pick(GUESSES);
    const result = yield* this.callWith('', 'Authenticate', guess, this.random.exponential(60));
    if (result.outcome === 'ok') throw new PropertyBroken('rights', 'a wrong password got a login');
  }

  private *mustFail(token: string, [method, request]: Attempt, who: string): Script {
    const askedAt = this.world.now;
    const result = yield* this.callWith(token, method, request);
    if (result.outcome === 'refused') this.world.count(`etcd call refused: ${result.code}`);
    if (result.outcome !== 'ok') return;
    if (method === 'Watch' && decode(WatchResponse, result.payload).canceled) return;
    // Without a leader, a watch may begin at any node, as in etcd. That node has only data from before the users.
    const wasCutOff = this.proxies.some(({ cutOffUntil }) => cutOffUntil >= askedAt);
    if (method === 'Watch' && wasCutOff && this.hasNodeWithoutUsers()) return;
    throw new PropertyBroken('rights', `${method} has succeeded with ${who}`);
  }
}
