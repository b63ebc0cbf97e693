/**
 * The sliders with which the user changes the playground's network and timers. A change of the network applies at once.
 * Nodes read their timers only at the start, so a change of those starts a new playground.
 */
import { useState } from 'preact/hooks';
import type { SimulatedConditions } from '#proto/generated/relevo/v1/status.js';
import { applyAction, restartWith } from '../../state/commands.js';
import { checkConditions } from '../../state/conditions.js';
import { frame } from '../../state/store.js';
import { t, translate, type Text } from '../../texts/translations.js';
import { formatMs } from '../formats.js';

type ConditionName = keyof SimulatedConditions;

interface Slider {
  readonly name: ConditionName;
  readonly label: Text;
  readonly max: number;
  readonly step: number;
  readonly format: (value: number) => string;
}

const formatPercent = (fraction: number): string => `${(fraction * 100).toFixed(0)} %`;

const NETWORK_SLIDERS: readonly Slider[] = [
  { name: 'linkMs', label: 'delay', max: 1_500, step: 10, format: formatMs },
  { name: 'jitter', label: 'jitter', max: 1, step: 0.05, format: formatPercent },
  { name: 'loss', label: 'loss', max: 0.9, step: 0.05, format: formatPercent },
];
const TIMER_SLIDERS: readonly Slider[] = [
  { name: 'heartbeatMs', label: 'heartbeat', max: 1_000, step: 20, format: formatMs },
  { name: 'electionMs', label: 'election timeout', max: 4_000, step: 50, format: formatMs },
];

export function Conditions() {
  /** The slider values that the user has changed, but that are not applied yet. */
  const [draft, setDraft] = useState<Partial<SimulatedConditions>>({});
  const current = frame.value?.status.conditions;
  if (current === undefined) return null;
  const conditions = { ...current, ...draft };
  const warning = checkConditions(conditions);
  const apply = async (needsRestart: boolean): Promise<void> => {
    if (warning?.isRefused === true) return;
    const { linkMs, jitter, loss } = conditions;
    if (needsRestart) await restartWith(conditions);
    else await applyAction({ type: 'network', linkMs, jitter, loss });
    setDraft({});
  };
  const renderSlider = (needsRestart: boolean) => (slider: Slider) => (
    <label key={slider.name}>
      <span>{t(slider.label)}</span>
      <input
        type="range"
        min={slider.name === 'jitter' || slider.name === 'loss' ? 0 : slider.step}
        max={slider.max}
        step={slider.step}
        value={conditions[slider.name]}
        aria-valuetext={slider.format(conditions[slider.name])}
        onInput={({ currentTarget }) =>
          setDraft({ ...draft, [slider.name]: Number(currentTarget.value) })
        }
        onChange={() => void apply(needsRestart)}
      />
      <output>{slider.format(conditions[slider.name])}</output>
    </label>
  );
  return (
    <details class="conditions">
      <summary>{t('network and timers')}</summary>
      <p class="warning" role="status">
        {warning && translate(warning.reason)}
      </p>
      <div>{NETWORK_SLIDERS.map(renderSlider(false))}</div>
      <div>
        {TIMER_SLIDERS.map(renderSlider(true))}
        <p class="note">{t('A change of a timer starts a new playground.')}</p>
      </div>
    </details>
  );
}
