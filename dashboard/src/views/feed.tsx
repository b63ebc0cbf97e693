/** Explains the events in plain language, newest first. A click on an event shows its moment. */
import { computed, signal } from '@preact/signals';
import { named } from '../../../simulator/playground/index.js';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { FeedLine } from '../../../proto/generated/relevo/v1/status.js';
import { isElectionLine } from '../state/elections.js';
import { look, names, nameOf, shownLines } from '../state/store.js';
import { clockText, eventText } from './labels.js';
import { t } from './translations.js';

const LINES_SHOWN = 80;
/** The minimum time between two announcements to screen readers, ms. */
const SPEAK_EVERY_MS = 2_000;

const isOneOf =
  (...kinds: readonly string[]) =>
  ({ kind }: FeedLine): boolean =>
    kinds.includes(kind);
const isHousekeeping = isOneOf('snapshot', 'recovered');

const FILTERS = {
  important: (line: FeedLine) => !isHousekeeping(line),
  elections: isElectionLine,
  requests: isOneOf('call', 'answer', 'request'),
  faults: isOneOf('action', 'fault', 'process', 'failed', 'broken'),
  everything: () => true,
} as const;

const filter = signal<keyof typeof FILTERS>('important');

/** Includes removed nodes, because old events still name them. */
let known: ReadonlyMap<number, string> = new Map();
const everyName = computed(() => (known = new Map([...known, ...names.value])));

export function Feed() {
  const newest = shownLines.value.filter(FILTERS[filter.value]).slice(-LINES_SHOWN).reverse();
  return (
    <section class="feed" aria-label={t('Events')}>
      <div class="row">
        <h2>{t('Events')}</h2>
        <span class="filters" role="group" aria-label={t('which events to show')}>
          {(Object.keys(FILTERS) as (keyof typeof FILTERS)[]).map((name) => (
            <button
              key={name}
              type="button"
              aria-pressed={filter.value === name}
              onClick={() => (filter.value = name)}
            >
              {t(name)}
            </button>
          ))}
        </span>
      </div>
      <ol tabIndex={0} class="card" aria-label={t('events, newest first')}>
        {newest.map((line, at) => (
          <li key={`${String(line.atMs)}-${String(newest.length - at)}`} class={line.kind}>
            <button type="button" title={t('show this moment')} onClick={() => look(line.atMs)}>
              {clockText(line.atMs)}
            </button>
            <p onClick={() => look(line.atMs)}>
              <Event line={line} />
            </p>
          </li>
        ))}
      </ol>
      <Spoken />
    </section>
  );
}

function Event({ line }: { line: FeedLine }) {
  const { node } = line;
  return (
    <>
      {node !== 0 && <b>{everyName.value.get(node) ?? nameOf(node)} </b>}
      {named(eventText(line), everyName.value)}
    </>
  );
}

const LINES_PRESENTED = 3;

/** The last events, for a lecture hall: the newest one is large. */
export function NewestEvents() {
  const newest = shownLines.value.filter(FILTERS.important).slice(-LINES_PRESENTED).reverse();
  return (
    <section class="newest-events" aria-label={t('What happens')}>
      {newest.map((line, at) => (
        <p key={`${String(line.atMs)}-${String(newest.length - at)}`} class={line.kind}>
          <Event line={line} />
        </p>
      ))}
    </section>
  );
}

/** Announces the newest important event to screen readers. */
function Spoken() {
  const [text, setText] = useState('');
  const spokenAt = useRef(0);
  const newest = shownLines.value.findLast(
    ({ kind }) => kind === 'role' || kind === 'fault' || kind === 'broken',
  );
  useEffect(() => {
    if (newest === undefined) return;
    const wait = Math.max(0, spokenAt.current + SPEAK_EVERY_MS - performance.now());
    const timer = setTimeout(() => {
      spokenAt.current = performance.now();
      setText(
        `${newest.node === 0 ? '' : nameOf(newest.node)} ${named(eventText(newest), names.value)}`,
      );
    }, wait);
    return () => clearTimeout(timer);
  }, [newest]);
  return (
    <p class="unseen" aria-live="polite">
      {text}
    </p>
  );
}
