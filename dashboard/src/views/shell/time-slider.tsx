/**
 * The time slider at the bottom of the dashboard, with its playback buttons. Its track has a colour for each term, and
 * marks for faults and actions, so that the user finds a failover and can watch it again.
 */
import { computed } from '@preact/signals';
import { NO_NODE } from '../../sources/source.js';
import { forkHere, goLive, seek, setSpeed, shiftCursor, togglePlay } from '../../state/playback.js';
import { SPEEDS } from '../../state/playback-state.js';
import {
  cursor,
  feed,
  frames,
  isDisconnected,
  isPlaying,
  isDetailed,
  sourceKind,
  nodeName,
  periods,
  speed,
} from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { formatTime } from '../formats.js';
import { termClass } from '../labels.js';
import { Icon } from '../widgets/icon.js';
import { FileButtons } from './files.js';

// These widths are in percent of the slider.
const PERIOD_WIDTH_MIN = 0.05;
const MARK_WIDTH = 0.2;

const MARKED_KINDS = new Set(['action', 'fault', 'process', 'broken']);
const marks = computed(() => feed.value.filter(({ kind }) => MARKED_KINDS.has(kind)));

const range = computed(() => {
  const all = frames.value;
  const from = all[0]?.status.atMs ?? 0;
  const to = Math.max(from + 1, all.at(-1)?.status.atMs ?? 1);
  return { from, to };
});

export function TimeSlider() {
  const { from, to } = range.value;
  const shownMs = cursor.value ?? to;
  const followsNewest = cursor.value === null && !isDisconnected.value;
  const liveLabel = isDisconnected.value ? t('no answer') : `● ${t('live')}`;
  const toPercent = (ms: number): number =>
    ((Math.max(from, Math.min(to, ms)) - from) / (to - from)) * 100;
  return (
    <footer class="time" aria-label={t('time')}>
      <PlaybackButtons />
      <div class="track">
        <svg viewBox="0 0 100 10" preserveAspectRatio="none" aria-hidden="true">
          {periods.value.map(({ fromMs, term, leader, isUnknown }, index) => {
            const start = toPercent(fromMs);
            const end = toPercent(periods.value[index + 1]?.fromMs ?? to);
            const look = leader === NO_NODE ? 'no-leader' : termClass(term);
            const who = leader === NO_NODE ? t('no leader') : nodeName(leader);
            return (
              <rect
                key={index}
                class={isUnknown ? 'gap' : look}
                x={start}
                width={Math.max(PERIOD_WIDTH_MIN, end - start)}
                y={0}
                height={10}
              >
                <title>
                  {isUnknown ? t('state unknown') : `${t('term {term}', { term })}: ${who}`}
                </title>
              </rect>
            );
          })}
        </svg>
        <svg class="marks" viewBox="0 0 100 10" preserveAspectRatio="none" aria-hidden="true">
          {marks.value.map(({ atMs, kind }, index) => (
            <rect
              key={index}
              class={kind}
              x={toPercent(atMs) - MARK_WIDTH / 2}
              width={MARK_WIDTH}
              y={0}
              height={10}
            />
          ))}
        </svg>
        <input
          type="range"
          aria-label={t('shown moment')}
          aria-valuetext={formatTime(shownMs)}
          min={from}
          max={to}
          step={1}
          value={shownMs}
          onInput={(event) => {
            const ms = Number(event.currentTarget.value);
            // The slider moves in whole ms, so it may not reach `to` exactly.
            if (ms >= to - 1) goLive();
            else seek(ms);
          }}
        />
      </div>
      <output class="moment">{formatTime(shownMs)}</output>
      <button
        type="button"
        class={`live ${followsNewest ? 'on' : ''}`}
        onClick={goLive}
        aria-pressed={followsNewest}
        title="l"
      >
        {sourceKind.value === 'live' ? liveLabel : t('newest')}
      </button>
      {sourceKind.value === 'playground' && !followsNewest && (
        <button
          type="button"
          class="accent"
          onClick={() => void forkHere()}
          title={t('continue from this moment, and discard what came later')}
        >
          {t('continue here')}
        </button>
      )}
      {isDetailed.value && <FileButtons />}
    </footer>
  );
}

function PlaybackButtons() {
  const isRunning = isPlaying.value;
  return (
    <div class="transport">
      <button type="button" onClick={() => shiftCursor(-1)} aria-label={t('step back')} title="←">
        <Icon name="back" />
      </button>
      <button
        type="button"
        onClick={togglePlay}
        aria-label={isRunning ? t('pause playback') : t('play')}
        title={t('space')}
      >
        <Icon name={isRunning ? 'pause' : 'play'} />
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
          aria-valuetext={t('{speed} × real time', { speed: speed.value })}
          onInput={(event) => setSpeed(SPEEDS[Number(event.currentTarget.value)] ?? 1)}
        />
        <output>{`${speed.value}×`}</output>
      </label>
    </div>
  );
}
