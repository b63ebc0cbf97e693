/**
 * The feed of the Cluster view: the events of the cluster as sentences, newest first, such as a vote and its reason. A
 * click on an event shows the cluster at that moment.
 */
import { signal } from '@preact/signals';
import { isTraffic } from '#core/events/phrase.js';
import type { FeedLine } from '#proto/generated/relevo/v1/status.js';
import { named } from '#simulator/playground/index.js';
import { NO_NODE } from '../../sources/source.js';
import { isElectionLine } from '../../state/elections.js';
import { seek } from '../../state/playback.js';
import { allNames, nodeName, visibleLines } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { formatEvent, formatTime } from '../formats.js';

const LINES_MAX = 80;

const isOneOf =
  (...kinds: readonly string[]) =>
  ({ kind }: FeedLine): boolean =>
    kinds.includes(kind);
const isHousekeeping = isOneOf('snapshot', 'recovered');

const FILTERS = {
  important: (line: FeedLine) => !isHousekeeping(line) && !isTraffic(line),
  elections: isElectionLine,
  requests: isOneOf('call', 'answer', 'request', 'entry'),
  faults: isOneOf('action', 'fault', 'process', 'failed', 'broken'),
  everything: () => true,
} as const;

const filter = signal<keyof typeof FILTERS>('important');

/** Only the newest event is a stop of the Tab key, or the controls after the list would be a hundred stops away. */
function moveFocus(event: KeyboardEvent & { currentTarget: HTMLElement }): void {
  const by = { ArrowUp: -1, ArrowDown: 1 }[event.key];
  const buttons = [...event.currentTarget.querySelectorAll('button')];
  const at = buttons.findIndex((button) => button === event.target);
  if (by === undefined || at === -1) return;
  event.preventDefault();
  buttons[at + by]?.focus();
}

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
      <ol tabIndex={0} class="card" aria-label={t('events, newest first')} onKeyDown={moveFocus}>
        {newest.map((line, index) => (
          <li key={`${line.atMs}-${newest.length - index}`} class={line.kind}>
            <button
              type="button"
              tabIndex={index === 0 ? 0 : -1}
              title={t('show this moment')}
              onClick={() => seek(line.atMs)}
            >
              {formatTime(line.atMs)}
            </button>
            <p onClick={() => seek(line.atMs)}>
              <EventText line={line} />
            </p>
          </li>
        ))}
      </ol>
    </section>
  );
}

function EventText({ line }: { line: FeedLine }) {
  const { node } = line;
  return (
    <>
      {node !== NO_NODE && <b>{nodeName(node)} </b>}
      {named(formatEvent(line), allNames.value)}
    </>
  );
}

const LINES_PRESENTED = 4;

/** The short feed for a user who steps through the past. The newest event is shown large. */
export function NewestEvents() {
  // The proxy's changes of routes follow each election, and would replace its winner at once.
  const isShown = (line: FeedLine) => FILTERS.important(line) && line.kind !== 'routing';
  const newest = visibleLines.value.filter(isShown).slice(-LINES_PRESENTED).reverse();
  return (
    <section class="newest-events" aria-label={t('What happens')}>
      {newest.map((line, index) => (
        <p key={`${line.atMs}-${newest.length - index}`} class={line.kind}>
          <EventText line={line} />
        </p>
      ))}
    </section>
  );
}
