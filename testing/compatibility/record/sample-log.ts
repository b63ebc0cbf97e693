/** A log with every kind of command, and a snapshot marker. Clients alone cannot cause all of them in a short time. */
import { hashSync } from 'bcryptjs';
import {
  encodeCommand,
  fromText,
  Store,
  type AuthChange,
  type Command,
  type LeaseId,
  type Put,
  type WriteOperation,
} from '#core/kv/index.js';
import { Choices, someCommand } from '#core/kv/testing/commands.js';
import { logIndex, term, type Entry } from '#core/raft/index.js';
import { parseBody } from '#core/storage/index.js';
import { Random } from '#simulator/cluster/random.js';
import { applyEntry, PASSWORD } from '../fixtures.js';

const RANDOM_COMMANDS = 300;
/** No lease may end while a test runs. */
const TTL_SECONDS = 86_400;
/** A deadline is a date, and the fixtures of a release stay for ever. This is 285 years. */
export const KEY_TTL_MS = 9e12;
const ALL_BYTES = String.fromCharCode(...Array(256).keys());

const put = (key: string, value: string, lease: LeaseId = 0): Put => ({
  kind: 'put',
  key,
  value,
  lease,
  prevKv: false,
});

export class SampleLog {
  readonly entries: Entry[] = [];
  readonly #store = new Store();
  readonly #random = new Random(1);
  readonly #startMs = Date.now() - 60_000;

  constructor() {
    this.#append('"no-op":{}');
    this.#add({
      kind: 'begin-epoch',
      leader: 'ada',
      id: 1_234_567_890,
      clockUs: this.#startMs * 1_000,
    });
    this.#addMembers();
    this.#addRandomCommands();
    this.#addUsers(1);
    this.#addKeys(1);
    const alarm = { kind: 'alarm', member: '18446744073709551615', type: 1 } as const;
    this.#write({ ...alarm, activates: true });
    this.#append('"snapshot":{}');
    this.#write({ ...alarm, activates: false });
    this.#changeAuth('disable');
    this.#addUsers(2);
    this.#addKeys(2);
  }

  get #nextIndex(): number {
    return this.entries.length + 1;
  }

  #append(text: string): void {
    const body = parseBody(text);
    if (body === null) throw new Error(`${text} is not an entry`);
    const entry = { index: logIndex(this.#nextIndex), term: term(1), body };
    this.entries.push(entry);
    applyEntry(this.#store, entry);
  }

  #add(command: Command): void {
    const timeMs = this.#startMs + this.#nextIndex;
    const hasTime = command.kind === 'write' || command.kind === 'expire-lease';
    this.#append(encodeCommand(hasTime ? { ...command, timeMs } : command));
  }

  #write(operation: WriteOperation, session = 0): void {
    const sequence = this.#nextIndex;
    this.#add({
      kind: 'write',
      session,
      sequence,
      lowestAwaited: 1,
      sum: sequence,
      operation,
      user: 'root',
    });
  }

  #changeAuth(change: AuthChange['change'], fields: Partial<AuthChange> = {}): void {
    this.#write({
      kind: 'auth',
      change,
      user: '',
      role: '',
      verifier: '',
      permission: null,
      ...fields,
    });
  }

  #addMembers(): void {
    this.#append('"membership":{"voters":[1],"learners":[2]}');
    this.#add({
      kind: 'member',
      node: 2,
      storeId: '00000000000000b0',
      name: 'böb',
      address: '127.0.0.1:2/3',
      capacity: 2 ** 30,
      peerUrls: ['http://127.0.0.1:3'],
      becomesVoter: true,
    });
    const operation = {
      kind: 'change-member',
      action: 'add',
      node: 3,
      name: 'cy',
      address: '127.0.0.1:4',
      peerUrls: ['http://127.0.0.1:5'],
      becomesVoter: true,
      refusal: null,
    } as const;
    const id = { session: 2 ** 52, sequence: 1, lowestAwaited: 1, sum: 1 };
    this.#add({ kind: 'open-session', session: id.session });
    const text = encodeCommand({ kind: 'write', ...id, operation });
    this.#append(`"membership":{"voters":[1],"learners":[2,3]},${text}`);
    this.#write({ ...operation, action: 'update' }, id.session);
    this.#write(
      { ...operation, refusal: { code: 'not-changed', message: 'it is a member' } },
      id.session,
    );
    this.#append('"membership":{"voters":[1],"learners":[2]}');
  }

  /** These cover the options of the operations, and their refusals. */
  #addRandomCommands(): void {
    const store = this.#store;
    for (let count = 0; count < RANDOM_COMMANDS; count++) {
      const choices = new Choices(Array.from({ length: 500 }, () => this.#random.below(2 ** 20)));
      const command = someCommand(choices, {
        revision: store.revision,
        compacted: store.compactedRevision,
        appliedIndex: store.appliedIndex,
        sessions: store.sessions().map(({ session }) => session),
        leases: store.leases(),
        sequence: this.#nextIndex,
      });
      if (command.kind === 'member') continue;
      if (command.kind === 'write' && command.operation.kind === 'grant')
        this.#add({ ...command, operation: { ...command.operation, ttl: TTL_SECONDS } });
      else this.#add(command);
    }
  }

  #addUsers(part: number): void {
    const [user, role, verifier] = [`zoë-${part}`, `app-${part}`, hashSync(PASSWORD, 10)];
    for (const pair of [
      { user: 'root', role: 'root' },
      { user, role },
      { user: 'gone', role: 'gone' },
    ]) {
      this.#changeAuth('add-user', { user: pair.user, verifier });
      this.#changeAuth('set-password', { user: pair.user, verifier });
      this.#changeAuth('add-role', { role: pair.role });
      this.#changeAuth('grant-role', pair);
    }
    this.#changeAuth('add-user', { user: 'no-password' });
    // More than 16 permissions take a second line.
    for (let at = 0; at < 18; at++) {
      const access = this.#random.pick(['read', 'write', 'read-write'] as const);
      const permission = {
        key: `app/${at}`,
        end: this.#random.pick([null, '\0', 'b\xff']),
        access,
      };
      this.#changeAuth('grant-permission', { role, permission });
      if (at === 0) this.#changeAuth('revoke-permission', { role, permission });
    }
    this.#changeAuth('revoke-role', { user: 'gone', role: 'gone' });
    this.#changeAuth('remove-role', { role: 'gone' });
    this.#changeAuth('remove-user', { user: 'gone' });
    this.#changeAuth('enable');
    for (const digit of ['a', 'b'])
      this.#add({
        kind: 'login',
        user,
        digest: `${digit}${part}`.repeat(32),
        checkedAt: this.#nextIndex,
      });
    this.#add({ kind: 'expire-login', login: this.entries.length });
  }

  #addKeys(part: number): void {
    const [session, lease, prefix] = [
      2 ** 52 + 100 * part,
      2n ** 62n + BigInt(part),
      `app/${part}/`,
    ];
    this.#add({ kind: 'open-session', session, owner: 'root' });
    const operations: WriteOperation[] = [
      { kind: 'grant', lease, ttl: TTL_SECONDS },
      { kind: 'grant', lease: 0, ttl: TTL_SECONDS },
      put(`${prefix}leased`, 'held', lease),
      put(`${prefix}refused`, 'its lease does not exist', 404),
      put(`${prefix}city`, 'old'),
      put(`${prefix}city`, fromText('{"name": "Málaga 🌞"}\r\n')),
      put(`${prefix}\xff\0`, ALL_BYTES),
      put(`#${part} = \\`, ' '),
      put(prefix + 'long/'.repeat(60), 'text '.repeat(500)),
      {
        kind: 'txn',
        compares: [],
        success: [put(`${prefix}gone`, '1'), put(`${prefix}empty`, '')],
        failure: [],
      },
      { kind: 'delete', key: `${prefix}gone`, end: null, prevKv: true },
      {
        kind: 'modify',
        key: `${prefix}hits`,
        value: null,
        add: -7,
        ttlMs: KEY_TTL_MS,
        lease: 0,
        compares: [],
      },
      {
        kind: 'modify',
        key: `${prefix}hits`,
        value: 'its comparison fails',
        ttlMs: 0,
        lease,
        compares: [
          { key: `${prefix}hits`, end: null, target: 'version', result: 'equal', number: 0 },
        ],
      },
    ];
    for (const operation of operations) this.#write(operation, session);
    for (const key of [`${prefix}token`, `${prefix}claim`])
      this.#write({ kind: 'modify', key, value: 'ends', ttlMs: 1, lease: 0, compares: [] });
    this.#add({
      kind: 'expire-key',
      key: `${prefix}claim`,
      timeMs: this.#startMs + this.#nextIndex,
    });
    this.#add({
      kind: 'expire-keys',
      timeMs: this.#startMs + this.#nextIndex,
      keysMax: 9,
      bytesMax: 999,
    });
  }
}
