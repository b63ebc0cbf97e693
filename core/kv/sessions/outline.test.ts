/** A response whose pairs are left out and read again equals the response that has them. */
import fc from 'fast-check';
import { METHODS, type Method, type NewRequest } from '../../api/methods.js';
import { withoutPairs as withoutEncodedPairs } from '../../api/omitted-pairs.js';
import { encode } from '../../protobuf/index.js';
import { encodeResponse, parseRequest } from '../operations/index.js';
import { buildOutline, withoutPairs } from './outline.js';
import { completed } from '../testing/completion.js';
import { Driver, put } from '../testing/driver.js';
import type { Range, Txn, TxnResult } from '../types.js';
import { sized } from '#testing/jest/size.js';

type Step = NonNullable<NewRequest<'Txn'>['success']>[number];

const LIMITS = { requestBytesMax: 100_000, txnOperationsMax: 128 };
const LETTERS = Array.from('abcdefgh');

const key = fc.constantFrom(...LETTERS);
const keys = { key, rangeEnd: fc.constantFrom('', 'd', 'g', '\0', '\0') };
const rarely = (max: number) =>
  fc.oneof({ weight: 3, arbitrary: fc.constant(0) }, { weight: 1, arbitrary: fc.nat(max) });
const range = fc.record({
  requestRange: fc.record({
    ...keys,
    limit: fc.nat(3),
    sortOrder: fc.nat(2),
    sortTarget: fc.nat(4),
    keysOnly: fc.boolean(),
    countOnly: rarely(1).map(Boolean),
    revision: rarely(6),
    minModRevision: rarely(9),
    maxCreateRevision: rarely(9),
  }),
});
const step: fc.Arbitrary<Step> = fc.oneof(
  range,
  fc.record({ requestPut: fc.record({ key, value: key, prevKv: fc.boolean() }) }),
  fc.record({ requestDeleteRange: fc.record({ ...keys, prevKv: fc.boolean() }) }),
);
const nested = step.map((inner) => ({ requestTxn: { success: [inner] } }));

function filled(): Driver {
  const driver = new Driver();
  for (const [at, each] of Array.from('gbdaebd').entries()) driver.do(put(each, `${at % 3}`));
  return driver;
}

function parsed(success: readonly Step[]) {
  const request = encode(METHODS.Txn.request, { success });
  return { request, operation: parseRequest(METHODS.Txn, request, LIMITS) };
}

test('for any transaction and its repeat, also between two changes of a range', () => {
  const between: Step[] = [
    { requestPut: { key: 'c', value: '1' } },
    { requestDeleteRange: { key: 'a', rangeEnd: 'c' } },
    { requestRange: { key: 'a', rangeEnd: 'z', sortTarget: 4, sortOrder: 2, limit: 3 } },
    { requestRange: { key: 'a', rangeEnd: 'z', countOnly: true } },
    { requestDeleteRange: { key: 'd', prevKv: true } },
  ];
  const steps = fc.array(fc.oneof(step, step, nested), { minLength: 3, maxLength: 5 });
  const check = (success: Step[]): void => {
    const driver = filled();
    const { request, operation } = parsed(success);
    fc.pre(operation.kind === 'txn');
    const session = driver.open();
    const result = driver.write(session, 1, operation);
    fc.pre(result.kind === 'txn');
    const whole = encodeResponse(operation, result);
    const outline = encodeResponse(operation, withoutPairs(result));
    expect(withoutEncodedPairs('Txn', whole)).toEqual(outline);
    expect(completed(driver, request, outline)).toEqual(whole);
    for (const each of 'ace') driver.do(put(each, 'later'));
    const again = driver.write(session, 1, operation) as TxnResult;
    const sent = encodeResponse(operation, again);
    expect(again.pairsOmitted ? completed(driver, request, sent) : sent).toEqual(whole);
  };
  fc.assert(fc.property(steps, check), { numRuns: sized(300), examples: [[between]] });
});

test('for a transaction whose ranges the node has not read', () => {
  const driver = filled();
  fc.assert(
    fc.property(fc.array(range, { maxLength: 3 }), (ranges) => {
      const { request, operation } = parsed(ranges);
      const txn = operation as Txn;
      const outline = buildOutline(txn, {
        branches: [true],
        revision: driver.store.revision,
      }) as TxnResult;
      expect(completed(driver, request, encodeResponse(txn, outline))).toEqual(
        encodeResponse(txn, driver.read(txn) as TxnResult),
      );
    }),
  );
});

test('also if a compaction follows at once, as long as the node holds the changes', () => {
  const driver = filled();
  const { store } = driver;
  const { request, operation } = parsed([
    { requestDeleteRange: { key: 'a', rangeEnd: 'z', prevKv: true } },
  ]);
  const whole = encodeResponse(operation as Txn, driver.do(operation as Txn) as TxnResult);
  store.history.holdChanges(store.revision);
  driver.do(put('a', 'later'));
  driver.compact(store.revision);
  while (store.freeCompacted(100));

  expect(completed(driver, request, withoutEncodedPairs('Txn', whole))).toEqual(whole);

  const past = encode(METHODS.Range.request, { key: 'a', revision: store.revision - 2 });
  const kindFor = (method: Method) => store.read(parseRequest(method, past, LIMITS) as Range).kind;
  expect([METHODS.HeldRange, METHODS.Range].map(kindFor)).toEqual(['range', 'refused']);
  store.history.holdChanges(Infinity);
  while (store.freeCompacted(100));
  expect(kindFor(METHODS.HeldRange)).toBe('refused');
});

test('also for a transaction that is sent again after a compaction', () => {
  const driver = filled();
  const session = driver.open();
  const { request, operation } = parsed([
    { requestRange: { key: 'a' } },
    { requestPut: { key: 'a', value: 'new' } },
  ]);
  const send = () =>
    encodeResponse(operation as Txn, driver.write(session, 1, operation as Txn) as TxnResult);
  const first = send();
  driver.compact(driver.store.revision);
  expect(completed(driver, request, send())).toEqual(first);
});
