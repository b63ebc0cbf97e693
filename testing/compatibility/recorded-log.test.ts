/**
 * A log entry never changes its meaning. If a result here differs, correct the code: with the change, a node would
 * replay a user's log into other data. logs/README.md says how to add records.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { BOOKKEEPING_CODECS } from '#core/kv/commands/command-text.js';
import { AUTH_CHANGES, decodeCommand, encodeCommand } from '#core/kv/index.js';
import { WRITES } from '#core/kv/operations/table.js';
import { parseBody } from '#core/storage/index.js';
import { REPOSITORY } from '../fault-injection/repository.js';
import { FIXTURES } from './fixtures.js';
import { listEntries, listLogs, LOGS, replaySteps, splitSteps } from './recorded-log.js';

const readLogs = (folder: string) =>
  listLogs(folder).map((name) => ({
    file: relative(REPOSITORY, join(folder, name)),
    log: readFileSync(join(folder, name), 'utf8'),
  }));

const released = readdirSync(FIXTURES)
  .filter((name) => !name.startsWith('.'))
  .flatMap((release) => readLogs(join(FIXTURES, release, 'logs')));
const current = readLogs(LOGS);
/** Most logs stay the same from one release to the next, and one replay of them is enough. */
const distinct = [...released, ...current].filter(
  ({ log }, at, all) => all.findIndex((other) => other.log === log) === at,
);

test.each(distinct)('$file gives the recorded results', ({ log }) => {
  const recorded = splitSteps(log);
  // The first difference ends the test, because the later ones usually follow from it.
  for (const step of replaySteps(log)) expect(step).toBe(recorded.shift());
  expect(recorded).toEqual([]);
});

// The decoder ignores a field that it does not know. So this also finds a misspelt field in a new record.
test.each(distinct)('$file has its commands as a node writes them', ({ log }) => {
  for (const entry of listEntries(log).filter((text) => !text.includes('<'))) {
    const { text } = parseBody(entry) as { text?: string };
    expect(text && encodeCommand(decodeCommand(text))).toBe(text);
  }
});

test('each kind of entry has a record in testing/compatibility/logs', () => {
  const entries = current.flatMap(({ log }) => listEntries(log));
  const starts = [
    ...['no-op', 'snapshot', 'membership'].map((name) => `"${name}":`),
    ...WRITES.map(({ kind }) => `"${kind}":`),
    ...Object.keys(BOOKKEEPING_CODECS).map((name) => `"${name}":`),
    ...AUTH_CHANGES.map((change) => `"auth":{"change":"${change}"`),
  ];
  expect(starts.filter((start) => !entries.some((text) => text.startsWith(start)))).toEqual([]);
});

test('a replay numbers the entries, replaces their results, and ends with the state', () => {
  const log = [
    '# A comment.',
    '2 times "put":{"key":"k","value":"<2*v><n>"}',
    '    a wrong result',
    '9: "revoke":{"lease":1}',
  ].join('\n');
  expect([...replaySteps(log)]).toEqual([
    '# A comment.',
    [
      '1: 2 times "put":{"key":"k","value":"<2*v><n>"}',
      '    ok {"header":{"revision":3}}',
      '    PUT {"key":"k","value":"vv2","create":2,"mod":3,"version":2}',
    ].join('\n'),
    '3: "revoke":{"lease":1}\n    refused lease-not-found',
    expect.stringMatching(/^state\n {4}\{"state":\{"revision":3,/),
  ]);
});

test('a replay names an entry that it cannot read', () => {
  expect(() => [...replaySteps('"no-op":{}\n"unknown":{}')]).toThrow('2: "unknown":{}');
});
