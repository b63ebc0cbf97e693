/**
 * Writes an event of the cluster (core/events) to the log, with the sentence that the dashboard and the lessons show.
 */
import { ENGLISH } from '#core/events/english.js';
import {
  named,
  toEnglish,
  type ClusterEvent,
  type Code,
  type Names,
  type Phrase,
} from '#core/events/phrase.js';
import type { LogFields } from './log-line.js';
import type { Log, LogLevel } from './logger.js';

/** The log levels of specific events. All other events have the level of their kind, or `info`. */
const LEVEL_OF_CODE: Partial<Record<Code, LogLevel>> = {
  'snapshot-saved': 'debug',
  // Each follower tests a new leader with a read of its own, so this is part of every election.
  'reads-delayed': 'debug',
  // The lines of the leader's no-op say the same, in the order of the acknowledgements.
  'first-commit': 'debug',
  'snapshot-damaged': 'warn',
  // This event repeats at each election timeout, and the node's health shows the same reason.
  'no-campaign': 'debug',
  'was-paused': 'warn',
  'entries-lost': 'warn',
  'write-unknown': 'warn',
  'node-lost': 'warn',
  'node-silent': 'warn',
  'node-stalled': 'warn',
  'node-without-quorum': 'warn',
  'node-refused': 'warn',
  'node-problem': 'warn',
  'leader-unknown': 'warn',
  'leader-unreachable': 'warn',
  'reaches-no-node': 'warn',
  'sees-no-leader': 'warn',
  'writes-lost': 'error',
  'request-slow': 'warn',
  'request-not-done': 'warn',
  'request-unknown': 'warn',
  'slow-summary': 'warn',
  'failed-summary': 'warn',
};
const LEVEL_OF_KIND: Readonly<Record<string, LogLevel>> = {
  routine: 'debug',
  fault: 'warn',
  failed: 'error',
};

export function logEvent(log: Log, { kind, phrase, text }: ClusterEvent, names: Names): void {
  const level = LEVEL_OF_CODE[phrase.code as Code] ?? LEVEL_OF_KIND[kind] ?? 'info';
  const hidden = withoutKeys(phrase);
  const hiddenText = toEnglish(hidden);
  const describe = (sentence: string, source: Phrase): LogFields => ({
    message: named(sentence, names),
    kind,
    ...Object.fromEntries(toFields(source, names)),
  });
  log(level, phrase.code, {
    ...describe(hiddenText, hidden),
    ...(hiddenText !== text && { withKeys: describe(text, phrase) }),
  });
}

/** Every template calls a client's key `{key}`. */
function withoutKeys({ code, parameters }: Phrase): Phrase {
  const hidden = parameters.map(({ name, value, phrase }) => ({
    name,
    value: name === 'key' ? '' : value,
    phrase: phrase && withoutKeys(phrase),
  }));
  return { code, parameters: hidden };
}

type Field = readonly [name: string, value: string | number];

/**
 * Nodes appear by name. A nested phrase `Reason` gives the field `reason` with its code, and fields
 * such as `reasonTerm`.
 */
function toFields({ code, parameters }: Phrase, names: Names): Field[] {
  return parameters.flatMap(({ name, value, phrase }): Field[] => {
    if (phrase !== undefined) {
      const prefix = name.toLowerCase();
      const nested = toFields(phrase, names).map(([inner, each]): Field => [
        prefix + inner.replace(/^./, (first) => first.toUpperCase()),
        each,
      ]);
      return [[prefix, phrase.code], ...nested];
    }
    if (value === '') return [];
    // `node` is the field of the process that logs.
    if (name === 'node' || ENGLISH[code as Code].includes(`#{${name}}`))
      return [[name === 'node' ? 'peer' : name, named(`#${value}`, names)]];
    return [[name, name !== 'key' && /^\d+$/.test(value) ? Number(value) : named(value, names)]];
  });
}
