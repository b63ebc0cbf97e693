/** The test plays etcd. */
import { emptyRequest, Outcome, RequestKind } from '#core/envelope/frames.js';
import { encode } from '#core/protobuf/index.js';
import { PutRequest, TxnResponse } from '#proto/generated/messages.js';
import { toErrorReply } from './failures.js';
import { WriteSessions, WriteTarget } from './write-sessions.js';

const PUT = { method: 'Put', token: '', message: encode(PutRequest, { key: 'a' }) } as const;
const APPLIED = encode(TxnResponse, {
  header: { revision: 5 },
  succeeded: true,
  responses: [{ responsePut: new Uint8Array() }],
});

test('a write whose response cannot be read has an unknown outcome, and is not sent again', async () => {
  const responses = [APPLIED.subarray(0, -1), APPLIED];
  const asProxy = () => Promise.resolve(APPLIED);
  const target = new WriteTarget(() => Promise.resolve(responses.shift() ?? APPLIED), asProxy);
  const sessions = new WriteSessions(() => undefined);
  const session = await sessions.open(asProxy);
  const write = (sequence: number) =>
    sessions.write({ ...emptyRequest(1, RequestKind.write), session, sequence }, PUT, target).then(
      () => Outcome.ok,
      (error: unknown) => toErrorReply(1, error, /* isSentOnce */ false).outcome,
    );

  expect(await write(1)).toBe(Outcome.unknown);
  expect([await write(1), responses.length]).toEqual([Outcome.unknown, 1]);
  expect(await write(2)).toBe(Outcome.ok);
});
