/** Inputs that once violated a property. Add each new counterexample here, in its shortest form. */
import { logIndex, term, type Message } from '#core/raft/index.js';
import {
  emptyReply,
  emptyRequest,
  failure,
  NodeRole,
  Outcome,
  RequestKind,
} from '#core/envelope/frames.js';
import { seal } from '#core/storage/sealed-line.js';
import { encodePeerFrame } from '#services/node/process/index.js';
import { nodeState } from '#services/proxy/testing/bench.js';
import { SECRET } from '../attacker/inputs/hostile.js';
import { examine } from './fuzz.js';
import { WELCOME } from './inputs/frames.js';
import { wireOf } from './inputs/messages.js';
import { bytesOf, type Target } from './target.js';
import { backups } from './targets/backups.js';
import { clientSession } from './targets/client-session.js';
import { apply, command } from './targets/command.js';
import { inspection, recovery } from './targets/directories.js';
import { peerGreetings, peerMessages } from './targets/peer-message.js';
import { raft } from './targets/raft.js';
import { replica } from './targets/replica.js';
import { router } from './targets/router.js';

const expectAccepted = <Input>(target: Target<Input>, input: NoInfer<Input>) =>
  expect(examine(target, input)).toBe('accepted');
const expectRefused = <Input>(target: Target<Input>, input: NoInfer<Input>) =>
  expect(examine(target, input)).toBe('refused');

const fromHex = (hex: string): Uint8Array => new Uint8Array(Buffer.from(hex, 'hex'));

describe('the disk', () => {
  test('a filter of 0 means the same when it is read and written', () =>
    expectAccepted(command, '"range":{"key":"b","max-mod":0}'));

  test('the store of a refused member is shown without control characters', () =>
    expectRefused(apply, [
      '"member":{"node":3,"store":"a","name":""}',
      '"member":{"node":3,"store":"\\t","name":""}',
    ]));

  test('the store of a refused member is a name, which a message may show', () =>
    expectRefused(apply, [
      `"member":{"node":3,"store":"${SECRET}","name":""}`,
      '"member":{"node":3,"store":"a","name":""}',
    ]));

  test('a backup whose revision cannot be raised is refused', () =>
    expectRefused(
      backups,
      bytesOf(`{"backup":{"format":1,"clusterId":"c0ffee","takenAt":"2026-11-26T19:19:48.265Z"},"crc":"6ba94533"}
{"state":{"revision":9007199254740991,"compacted":7,"keys":0,"sessions":0,"members":0}}
{"end":{"lines":1,"crc":"8c6281ca"}}
`),
    ));

  const sealed = (name: string, value: object): string =>
    Buffer.from(seal(name, { clusterId: 'a1b2c3d4', ...value })).toString('latin1');
  const identity = (storeId: string): string =>
    sealed('identity', {
      format: 1,
      nodeId: 1,
      name: 'ada',
      storeId,
      voters: [],
      askedToLead: true,
    });
  const vote = (storeId: string): string => sealed('vote', { storeId, term: 3, votedFor: 2 });

  describe.each([recovery, inspection])('$name', (target) => {
    test('the store id of the identity is shown without control characters', () =>
      expectRefused(target, { 'identity.json': identity('\r\n'), 'vote.json': vote('ours') }));

    test('the store id of a foreign vote is shown without control characters', () =>
      expectRefused(target, { 'identity.json': identity('ours'), 'vote.json': vote('\x9b2J') }));

    test('the store id of a foreign truncation is a name, and may be shown', () =>
      expectRefused(target, {
        'identity.json': identity('ours'),
        'vote.json': vote('ours'),
        'log/00000000000000000007.jsonl': '',
        'log/cut.json': sealed('cut', { storeId: `other-${SECRET}`, from: 12 }),
      }));
  });
});

describe('peers', () => {
  test('the name of a stranger is logged without control characters', () =>
    expectRefused(peerGreetings, fromHex('22020000')));

  test('a forwarded request that is cut short is malformed', () =>
    expectRefused(peerMessages, fromHex('7a37080012073000300061616100')));

  test('a long error text is truncated when it is forwarded', () => {
    const reply = failure(8, Outcome.notDone, 'overloaded', 'x'.repeat(2_100));
    const kind = { $case: 'forwardReply', value: { id: 2, reply } } as const;
    expectAccepted(peerMessages, new Uint8Array(encodePeerFrame({ term: 0, kind })));
  });

  const lastTerm = term(Number.MAX_SAFE_INTEGER);

  test.each<Message>([
    { type: 'timeout-now', term: lastTerm },
    {
      type: 'pre-vote-request',
      term: lastTerm,
      last: { index: logIndex(3), term: term(2) },
      hinted: false,
    },
  ])('a $type in the last possible term is refused, because no term could follow', (message) =>
    expectRefused(raft, { role: 'leader', steps: [{ from: 3, message, waitMs: 0 }] }),
  );

  test('entries with the checksums of another log stop the node with the documented error', () => {
    // `wireOf` begins each chain anew, so the second message does not continue the first.
    const append = (from: number, index: number, previousTerm: number, of: number) => {
      const message: Message = {
        type: 'append-request',
        term: term(of),
        previous: { index: logIndex(index - 1), term: term(previousTerm) },
        entries: [{ index: logIndex(index), term: term(of), body: { kind: 'no-op' } }],
        commitIndex: logIndex(0),
      };
      return { from, bytes: wireOf({ type: 'raft', message }) };
    };
    expectRefused(replica, {
      voters: 3,
      messages: [append(3, 1, 0, 2), append(2, 2, 2, 3)],
    });
  });
});

test('the router sends on a request with a timeout of many years', () => {
  const request = { ...emptyRequest(1, RequestKind.staleRead), timeoutMs: Number.MAX_SAFE_INTEGER };
  const state = nodeState(1, { role: NodeRole.leader, leader: 1 });
  expectAccepted(router, [
    { say: 'requests', client: 51, requests: [request] },
    { say: 'state', node: 1, state },
    { say: 'replies', node: 1, replies: [{ ...emptyReply(1, Outcome.ok), servedBy: 1 }] },
  ]);
});

/** The target begins with a write, and calls its input refused if no call succeeds. */
describe("the client's session", () => {
  const welcome = {
    say: 'welcome',
    welcome: { ...WELCOME, requestsMax: 8, bytesMax: 1_000 },
  } as const;

  test('a message in answer to the request for a session settles no call', () => {
    const message = { ...emptyReply(1, Outcome.ok), more: true, number: 1 };
    const steps = [welcome, { say: 'replies', replies: [message] }] as const;
    expectRefused(clientSession, { endpoints: 1, steps });
  });

  test('a cancelled write is not settled again when its session is refused', () =>
    expectRefused(clientSession, {
      endpoints: 1,
      steps: [
        { say: 'call', kind: RequestKind.write, timeoutMs: 0 },
        { say: 'cancel', call: 2 },
        welcome,
        { say: 'replies', replies: [failure(1, Outcome.refused, 'session-full', 'no room')] },
      ],
    }));

  test('it has no deadline in the past after it is closed', () =>
    expectRefused(clientSession, {
      endpoints: 1,
      steps: [{ say: 'abort' }, { say: 'pass', ms: 900 }],
    }));
});
