import { status } from '@grpc/grpc-js';
import { OUTCOME_TRAILER } from '../errors.js';
import { RequestMemory, type HoldingCall } from './request-memory.js';

function port() {
  const memory = new RequestMemory(100);
  const evicted: string[] = [];
  const hold = (name: string, address: string, bytes: number, isUnfinished = true): HoldingCall => {
    const holder: HoldingCall = {
      address,
      isUnfinished,
      evict: ({ code, metadata }) =>
        evicted.push(`${name} ${status[code]} ${String(metadata.get(OUTCOME_TRAILER))}`),
    };
    memory.set(holder, bytes);
    return holder;
  };
  return { memory, evicted, hold };
}

test('one address may use all of the memory while nobody else needs it', () => {
  const { memory, evicted, hold } = port();
  const calls = [hold('a', 'x', 60), hold('b', 'x', 40)];
  expect([memory.bytes, evicted]).toEqual([100, []]);
  for (const call of calls) memory.set(call, 0);
  expect(memory.bytes).toBe(0);
});

test('the address that holds the most loses its oldest calls, however small each is', () => {
  const { memory, evicted, hold } = port();
  hold('honest', 'y', 20);
  for (const name of 'abcdefgh') hold(name, 'x', 10);
  hold('also honest', 'z', 15);
  expect(evicted).toEqual(['a RESOURCE_EXHAUSTED not-done', 'b RESOURCE_EXHAUSTED not-done']);
  expect(memory.bytes).toBe(95);
});

test('a call that is carried out already is the last to end, and its outcome is unknown', () => {
  const { evicted, hold } = port();
  hold('running', 'x', 90, false);
  hold('new', 'x', 20);
  hold('other', 'y', 20);
  expect(evicted).toEqual(['new RESOURCE_EXHAUSTED not-done', 'running UNKNOWN unknown']);
});
