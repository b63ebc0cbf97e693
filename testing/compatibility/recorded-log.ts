/**
 * Replays a recorded log: a text with log entries, and with the result of each entry below it. logs/README.md describes
 * the text. It has the entries as they are on a disk, so it depends on no code that writes entries.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { METHODS, type MethodName } from '#core/api/methods.js';
import {
  decodeCommand,
  encodeResponse,
  isTombstone,
  keyLine,
  SnapshotRestorer,
  startOf,
  Store,
  toText,
  writeDefinition,
  type Applied,
  type Write,
} from '#core/kv/index.js';
import { decode } from '#core/protobuf/index.js';
import { parseBody } from '#core/storage/index.js';
import { REPOSITORY } from '../fault-injection/repository.js';
import { applyEntry } from './fixtures.js';

/** The logs of the next release. The fixtures of each release have a copy of that time. */
export const LOGS = join(REPOSITORY, 'testing/compatibility/logs');

/** The index is optional, so that nobody has to count. The groups are the number of repetitions, and the entry. */
const ENTRY = /^(?:\d+: )?((?:(\d+) times )?(".*))$/;
const START = 'start ';
const INDENT = '    ';

export const listLogs = (folder: string): string[] =>
  readdirSync(folder)
    .filter((name) => name.endsWith('.txt'))
    .sort();

/** Splits a log into its lines, each with the results below it. */
export const splitSteps = (log: string): string[] => log.trimEnd().split(/\n(?! )/);

/** Returns the text of each entry, as the log abbreviates it. */
export const listEntries = (log: string): string[] =>
  log.split('\n').flatMap((line) => ENTRY.exec(line)?.[3] ?? []);

/** Yields the steps of the log, with the results that today's code gives. The last step is always the state. */
export function* replaySteps(log: string): Iterable<string> {
  const lines = splitSteps(log).map((step) => step.replace(/\n.*/s, ''));
  if (lines.at(-1) !== 'state') lines.push('state');
  const store = createStore(lines.filter((line) => line.startsWith(START)));
  for (const line of lines) yield replayLine(store, line).join(`\n${INDENT}`);
}

function createStore(startLines: readonly string[]): Store {
  if (startLines.length === 0) return new Store();
  const restorer = new SnapshotRestorer();
  for (const line of startLines) restorer.add(line.slice(START.length));
  return Store.restored(restorer, 1);
}

/** Returns the line, and then its results. */
function replayLine(store: Store, line: string): string[] {
  if (line === '' || line.startsWith('#') || line.startsWith(START)) return [line];
  // The estimate of the memory decides which write the quota refuses, so it is a part of the meaning.
  if (line === 'memory') return [line, `${store.memory} bytes`];
  if (line === 'state') return [line, ...store.lines(), `${store.memory} bytes`];

  const [, source, times = '1', entry] = ENTRY.exec(line) ?? [];
  if (entry === undefined) throw new Error(`This line is not an entry: ${line}`);
  const numbered = `${store.appliedIndex + 1}: ${source}`;
  const text = entry.replace(/<(\d+)\*(.*?)>/g, (_, count: string, part: string) =>
    part.repeat(Number(count)),
  );
  try {
    for (let n = 1; n < Number(times); n++) applyText(store, text.replaceAll('<n>', `${n}`));
    return [numbered, ...describeResults(store, text.replaceAll('<n>', times))];
  } catch (error) {
    throw new Error(`This entry cannot be applied: ${numbered}`, { cause: error });
  }
}

function applyText(store: Store, text: string): Applied | null {
  const body = parseBody(text);
  if (body === null) throw new Error('It is neither a command nor an entry of Raft.');
  return applyEntry(store, { index: store.appliedIndex + 1, body });
}

/** Applies the entry. Returns its answer, and the events that a watch of all keys gets. */
function describeResults(store: Store, text: string): string[] {
  const position = startOf(store.revision + 1);
  const applied = applyText(store, text);
  if (applied === null) return [];

  const read = store.history.changesFrom(position, Infinity);
  // The first epoch of a restored cluster skips revisions, which then count as compacted.
  const events = ('changes' in read ? read.changes : []).map(({ pair }) =>
    isTombstone(pair) ? `DELETE ${JSON.stringify(pair.key, formatField)}` : `PUT ${keyLine(pair)}`,
  );
  return [describeAnswer(text, applied), ...events];
}

/** Describes what the client gets, except the message of a refusal: its wording may change. */
function describeAnswer(text: string, applied: Applied): string {
  if (applied.kind === 'refused') return `refused ${applied.code}`;
  if (applied.kind === 'done') return 'ok';
  if (applied.kind === 'session-opened') return `ok {"session":${applied.session}}`;
  if (applied.kind === 'logged-in') return `ok {"revision":${applied.revision}}`;

  const { operation } = decodeCommand((parseBody(text) as { text: string }).text) as Write;
  const [method] = Object.keys(writeDefinition(operation).parse) as [MethodName];
  const response = decode<unknown>(METHODS[method].response, encodeResponse(operation, applied));
  const { pairsOmitted } = applied as { pairsOmitted?: true };
  return `ok ${JSON.stringify(response, formatField)}${pairsOmitted ? ' without pairs' : ''}`;
}

/** A field with its default value is left out, as on the wire. So a new field of a response changes no old record. */
function formatField(_name: string, value: unknown): unknown {
  if (typeof value === 'bigint') return String(value);
  if (typeof value === 'string' && value !== '') return toText(value) ?? value;
  return !value || (Array.isArray(value) && value.length === 0) ? undefined : value;
}
