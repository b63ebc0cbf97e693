/**
 * The feed of the Cluster view: the events of the cluster as sentences, newest first, such as a vote and its reason. A
 * click on an event shows the cluster at that moment.
 */
import { computed, signal } from '@preact/signals';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { FeedLine } from '../../../../proto/generated/relevo/v1/status.js';
import { named } from '../../../../simulator/playground/index.js';
import { NO_NODE } from '../../sources/source.js';
import { isElectionLine } from '../../state/elections.js';
import { seek } from '../../state/playback.js';
import { names, nodeName, visibleLines } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { formatEvent, formatTime } from '../formats.js';

const LINES_MAX = 80;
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
let knownNames: ReadonlyMap<number, string> = new Map();
const allNames = computed(() => (knownNames = new Map([...knownNames, ...names.value])));

export function Feed() {
  const newest = visibleLines.value.filter(FILTERS[filter.value]).slice(-LINES_MAX).reverse();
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
          <li key={`${line.atMs}-${newest.length - at}`} class={line.kind}>
            <button type="button" title={t('show this moment')} onClick={() => seek(line.atMs)}>
              {formatTime(line.atMs)}
            </button>
            <p onClick={() => seek(line.atMs)}>
              <Event line={line} />
            </p>
          </li>
        ))}
      </ol>
      <Announcer />
    </section>
  );
}

function Event({ line }: { line: FeedLine }) {
  const { node } = line;
  return (
    <>
      {node !== NO_NODE && <b>{allNames.value.get(node) ?? nodeName(node)} </b>}
      {named(formatEvent(line), allNames.value)}
    </>
  );
}

const LINES_PRESENTED = 3;

/** The last events, for a lecture hall: the newest one is large. */
export function NewestEvents() {
  const newest = visibleLines.value.filter(FILTERS.important).slice(-LINES_PRESENTED).reverse();
  return (
    <section class="newest-events" aria-label={t('What happens')}>
      {newest.map((line, at) => (
        <p key={`${line.atMs}-${newest.length - at}`} class={line.kind}>
          <Event line={line} />
        </p>
      ))}
    </section>
  );
}

/** Announces the newest important event to screen readers. */
function Announcer() {
  const [text, setText] = useState('');
  const spokenAt = useRef(0);
  const newest = visibleLines.value.findLast(
    ({ kind }) => kind === 'role' || kind === 'fault' || kind === 'broken',
  );
  useEffect(() => {
    if (newest === undefined) return;
    const wait = Math.max(0, spokenAt.current + SPEAK_EVERY_MS - performance.now());
    const timer = setTimeout(() => {
      spokenAt.current = performance.now();
      setText(
        `${newest.node === NO_NODE ? '' : nodeName(newest.node)} ${named(formatEvent(newest), names.value)}`,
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
