import { jest } from '@jest/globals';
import { h, render } from 'preact';
import { act } from 'preact/test-utils';
import { writeCount } from './data.js';
import { choosePauseMs, NO_REFRESH, useReading, type Reading } from './reading.js';

beforeEach(() => {
  jest.useFakeTimers();
  Object.assign(globalThis, { document: { hidden: false } });
});
afterEach(() => jest.useRealTimers());

/** Mounts the hook with reads that stay open. The component draws nothing, so it needs no DOM. */
async function mount() {
  const reads: { resolve: (value: string) => void; reject: (error: Error) => void }[] = [];
  const drawn: string[] = [];
  const Probe = ({ node, lines }: { node: string; lines: number }): null => {
    const { state, value = '' }: Reading<string> = useReading(
      { subject: [node], extent: [lines] },
      () => new Promise<string>((resolve, reject) => reads.push({ resolve, reject })),
    );
    const text = `${node} ${state} ${value}`.trim();
    if (drawn.at(-1) !== text) drawn.push(text);
    return null;
  };
  const root = {} as Element;
  const draw = (node: string, lines = 1) => act(() => render(h(Probe, { node, lines }), root));
  const after = (ms: number, step: () => unknown = () => null) =>
    act(async () => {
      step();
      await jest.advanceTimersByTimeAsync(ms);
    });
  await draw('ada');
  return { reads, drawn, draw, after };
}

test('a value is never drawn for another subject, also if it comes late', async () => {
  const { reads, drawn, draw, after } = await mount();
  await after(1_000, () => reads[0]?.resolve('a'));
  await draw('bob');
  await after(0, () => reads[1]?.resolve('late'));
  await after(0, () => reads[2]?.reject(new Error('down')));
  expect(drawn).toEqual(['ada loading', 'ada current a', 'bob loading', 'bob failed']);
});

test('a value is old while its refresh is late or fails, and stays if only more is wanted', async () => {
  const { reads, drawn, draw, after } = await mount();
  await after(1_000, () => reads[0]?.resolve('a'));
  await after(3_000);
  await draw('ada', 2);
  await after(1_000, () => reads[2]?.resolve('b'));
  await after(0, () => reads[3]?.reject(new Error('down')));
  expect(drawn.slice(1)).toEqual(['ada current a', 'ada old a', 'ada current b', 'ada old b']);
});

test('after a write, only a read that began later is current', async () => {
  const { reads, drawn, after } = await mount();
  await after(1_000, () => reads[0]?.resolve('a'));
  await after(0, () => (writeCount.value += 1));
  await after(0, () => reads[1]?.resolve('a'));
  await after(0, () => reads[2]?.resolve('b'));
  expect(drawn.slice(1)).toEqual(['ada current a', 'ada superseded a', 'ada current b']);
});

test('a slow read is repeated less often', () => {
  expect(choosePauseMs(1_000, 10)).toBe(1_000);
  expect(choosePauseMs(1_000, 500)).toBe(2_000);
  expect(choosePauseMs(NO_REFRESH, 500)).toBe(NO_REFRESH);
});

test('a read that has waited through an outage is soon repeated', () => {
  expect(choosePauseMs(1_000, 8_000)).toBe(3_000);
});
