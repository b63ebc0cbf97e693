import { ENGLISH } from '#core/events/english.js';
import { feedEvent, phrase, type Phrase } from '#core/events/phrase.js';
import { logEvent } from './event-log.js';
import type { LogFields } from './log-line.js';

function logged(kind: string, event: Phrase): unknown[] {
  const lines: unknown[] = [];
  logEvent((...line) => lines.push(...line), feedEvent(kind, event), new Map([[2, 'bob']]));
  return lines;
}

test('a line has the code, the sentence, and a field for each parameter, with nodes by name', () => {
  const Reason = phrase('term-has-leader', { node: 2, term: 3 });
  expect(logged('decision', phrase('vote-refused', { node: 2, Reason }))).toEqual([
    'info',
    'vote-refused',
    {
      message: 'refuses its vote to bob: bob leads in term 3',
      kind: 'decision',
      peer: 'bob',
      reason: 'term-has-leader',
      reasonPeer: 'bob',
      reasonTerm: 3,
    },
  ]);
});

test('a key is always a text, and a routine entry has the level debug', () => {
  const event = phrase('entry-appended', { index: 4, term: 1, operation: 'put', key: '007' });
  expect(logged('entry', event)).toMatchObject([
    'info',
    'entry-appended',
    { index: 4, withKeys: { key: '007' } },
  ]);
  expect(logged('routine', event)[0]).toBe('debug');
});

test.each(Object.entries(ENGLISH).filter(([, template]) => template.includes('{key}')))(
  'only the fields for a log with keys have the key of %s',
  (code) => {
    const event = { code, parameters: [{ name: 'key', value: 'sessions/q3Z' }] };
    for (const each of [event, phrase('of-proxy', { Fact: event })]) {
      const { withKeys, ...fields } = logged('request', each)[2] as LogFields;
      expect(withKeys?.['message']).toContain('sessions/q3Z');
      expect(JSON.stringify(fields)).not.toContain('q3Z');
    }
  },
);
