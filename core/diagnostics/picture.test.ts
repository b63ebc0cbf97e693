import { ENGLISH } from '../events/english.js';
import { describeViolation, feedEvent, phrase, type Code } from '../events/phrase.js';
import type { ClusterStatus } from '#proto/generated/relevo/v1/status.js';
import { PICTURE } from './picture.js';

const SECRET = 'hunter2';
/** The placeholders that can have a key or a value. Add any other new one to the list in picture.ts. */
const HIDDEN = ['detail', 'expected', 'flaw', 'key', 'text', 'value'];
/** Only the playground reports these. */
const OF_PLAYGROUND = ['call', 'jitter', 'percent', 'state'];

const lineOf = (code: Code, parameters: Record<string, string>) => {
  const list = Object.entries(parameters).map(([name, value]) => ({ name, value }));
  const event = phrase('of-proxy', { Fact: { code, parameters: list } });
  return { atMs: 1, node: 2, ...feedEvent('request', event) };
};

test('an event keeps each parameter, except those that can have a key or a value', () => {
  const names = [
    ...Object.values(ENGLISH)
      .join()
      .matchAll(/\{([a-z]\w*)\}/g),
  ].map(([, name = '']) => name);
  const isHidden = (name: string): boolean =>
    !JSON.stringify(PICTURE.line(lineOf('done', { [name]: SECRET }))).includes(SECRET);
  expect(new Set([...names, 'new'].filter(isHidden))).toEqual(
    new Set([...HIDDEN, ...OF_PLAYGROUND, 'new']),
  );
});

test('the sentence of an event is made again, without its key', () => {
  const line = lineOf('entry-appended', { index: '7', term: '1', operation: 'put', key: SECRET });
  expect(PICTURE.line(line).text).toBe('proxy: entry 7 (term 1): put · appended, not committed');
  expect(PICTURE.line({ ...line, phrase: undefined }).text).not.toContain(SECRET);
});

test('a status has no key, value, free text or unknown field', () => {
  const entry = { index: 7, kind: 'command', operation: 'put' };
  const log = [{ ...entry, key: SECRET, value: SECRET, text: SECRET }];
  const node = { term: 3, failure: SECRET, log, timers: [{}], peers: [{}], store: {}, timeout: {} };
  const status = {
    members: [{ name: 'ada', problem: SECRET, status: node, counters: {} }],
    flights: [{ text: SECRET }],
    proxies: [{ routes: [{}], lastHold: {}, lastFailover: {} }],
    links: [{ sent: [{}] }],
    broken: describeViolation('state machine safety', SECRET),
    faults: [phrase('needs-restart', { node: 1, detail: SECRET })],
    health: { writesLost: SECRET },
  };
  const withNewFields = JSON.parse(JSON.stringify(status), (_name, value: unknown) =>
    Object(value) === value && !Array.isArray(value)
      ? { ...(value as object), new: SECRET }
      : value,
  ) as ClusterStatus;

  const picture = PICTURE.status(withNewFields);
  expect(JSON.stringify(picture)).not.toContain(SECRET);
  const [member] = picture.members;
  expect(member).toMatchObject({
    name: 'ada',
    status: { term: 3, log: [{ ...entry, text: 'put' }] },
  });
  // The page shows a node as ill if it has such a text.
  expect([member?.problem, member?.status?.failure]).not.toContain('');
});
