/** The time slider: shows terms and leaders in colours, and marks faults and actions. */
import { computed } from '@preact/signals';
import {
  cursor,
  forkHere,
  frames,
  goLive,
  isLost,
  isPlaying,
  isPresenting,
  kind,
  look,
  marks,
  nameOf,
  reigns,
  setSpeed,
  shiftCursor,
  speed,
  SPEEDS,
  togglePlay,
} from '../state/store.js';
import { FileButtons } from './files.js';
import { Icon } from './icon.js';
import { clockText, termClass } from './labels.js';
import { t } from './translations.js';

const range = computed(() => {
  const all = frames.value;
  const from = all[0]?.status.atMs ?? 0;
  const to = Math.max(from + 1, all.at(-1)?.status.atMs ?? 1);
  return { from, to };
});

export function Scrubber() {
  const { from, to } = range.value;
  const at = cursor.value ?? to;
  const isLive = cursor.value === null && !isLost.value;
  const percent = (ms: number): number =>
    ((Math.max(from, Math.min(to, ms)) - from) / (to - from)) * 100;
  return (
    <footer class="time" aria-label={t('time')}>
      <Transport />
      <div class="track">
        <svg viewBox="0 0 100 10" preserveAspectRatio="none" aria-hidden="true">
          {reigns.value.map(({ fromMs, term, leader }, index) => {
            const start = percent(fromMs);
            const end = percent(reigns.value[index + 1]?.fromMs ?? to);
            return (
              <rect
                key={index}
                class={leader === 0 ? 'no-leader' : termClass(term)}
                x={start}
                width={Math.max(0.05, end - start)}
                y={0}
                height={10}
              >
                <title>{`${t('term {term}', { term })}: ${leader === 0 ? t('no leader') : nameOf(leader)}`}</title>
              </rect>
            );
          })}
        </svg>
        <svg class="marks" viewBox="0 0 100 10" preserveAspectRatio="none" aria-hidden="true">
          {marks.value.map(({ atMs, kind: what }, index) => (
            <rect key={index} class={what} x={percent(atMs) - 0.1} width={0.2} y={0} height={10} />
          ))}
        </svg>
        <input
          type="range"
          aria-label={t('shown moment')}
          aria-valuetext={clockText(at)}
          min={from}
          max={to}
          step={1}
          value={at}
          onInput={(event) => {
            const ms = Number(event.currentTarget.value);
            if (ms >= to - 1) goLive();
            else look(ms);
          }}
        />
      </div>
      <output class="moment">{clockText(at)}</output>
      <button
        type="button"
        class={`live ${isLive ? 'on' : ''}`}
        onClick={goLive}
        aria-pressed={isLive}
        title="l"
      >
        {kind.value === 'live' ? (isLost.value ? t('no answer') : `● ${t('live')}`) : t('newest')}
      </button>
      {kind.value === 'playground' && !isLive && (
        <button
          type="button"
          class="accent"
          onClick={() => void forkHere()}
          title={t('continue from this moment, and discard what came later')}
        >
          {t('continue here')}
        </button>
      )}
      {!isPresenting.value && <FileButtons />}
    </footer>
  );
}

function Transport() {
  const runs = isPlaying.value;
  return (
    <div class="transport">
      <button type="button" onClick={() => shiftCursor(-1)} aria-label={t('step back')} title="←">
        <Icon name="back" />
      </button>
      <button
        type="button"
        onClick={togglePlay}
        aria-label={runs ? t('pause playback') : t('play')}
        title={t('space')}
      >
        <Icon name={runs ? 'pause' : 'play'} />
      </button>
      <button type="button" onClick={() => shiftCursor(1)} aria-label={t('step forward')} title="→">
        <Icon name="forward" />
      </button>
      <label class="speed">
        <span class="unseen">{t('speed')}</span>
        <input
          type="range"
          min={0}
          max={SPEEDS.length - 1}
          step={1}
          value={SPEEDS.indexOf(speed.value)}
          aria-valuetext={t('{speed} times real time', { speed: speed.value })}
          onInput={(event) => setSpeed(SPEEDS[Number(event.currentTarget.value)] ?? 1)}
        />
        <output>{`${String(speed.value)}×`}</output>
      </label>
    </div>
  );
}
