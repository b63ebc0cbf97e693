/**
 * The sliders with which the user changes the playground's network and timers. A change of the network applies at once.
 * Nodes read their timers only at the start, so a change of those starts a new playground.
 */
import { useState } from 'preact/hooks';
import type { SimulatedConditions } from '../../../../proto/generated/relevo/v1/status.js';
import { applyAction, restartWith } from '../../state/commands.js';
import { checkConditions } from '../../state/conditions.js';
import { frame } from '../../state/store.js';
import { t, translate, type Text } from '../../texts/translations.js';
import { formatMs } from '../formats.js';

type Name = keyof SimulatedConditions;

interface Slider {
  readonly name: Name;
  readonly label: Text;
  readonly max: number;
  readonly step: number;
  readonly text: (value: number) => string;
}

const percent = (part: number): string => `${(part * 100).toFixed(0)} %`;

const NETWORK: readonly Slider[] = [
  { name: 'linkMs', label: 'delay', max: 1_500, step: 10, text: formatMs },
  { name: 'jitter', label: 'jitter', max: 1, step: 0.05, text: percent },
  { name: 'loss', label: 'loss', max: 0.9, step: 0.05, text: percent },
];
const TIMERS: readonly Slider[] = [
  { name: 'heartbeatMs', label: 'heartbeat', max: 1_000, step: 20, text: formatMs },
  { name: 'electionMs', label: 'election timeout', max: 4_000, step: 50, text: formatMs },
];

export function Conditions() {
  /** The values of the slider that the user is moving. */
  const [draft, setDraft] = useState<Partial<SimulatedConditions>>({});
  const current = frame.value?.status.conditions;
  if (current === undefined) return null;
  const chosen = { ...current, ...draft };
  const warning = checkConditions(chosen);
  const apply = async (isTimer: boolean): Promise<void> => {
    if (warning?.isRefused === true) return;
    const { linkMs, jitter, loss } = chosen;
    if (isTimer) await restartWith(chosen);
    else await applyAction({ type: 'network', linkMs, jitter, loss });
    setDraft({});
  };
  const renderSlider = (isTimer: boolean) => (slider: Slider) => (
    <label key={slider.name}>
      <span>{t(slider.label)}</span>
      <input
        type="range"
        min={slider.name === 'jitter' || slider.name === 'loss' ? 0 : slider.step}
        max={slider.max}
        step={slider.step}
        value={chosen[slider.name]}
        aria-valuetext={slider.text(chosen[slider.name])}
        onInput={({ currentTarget }) =>
          setDraft({ ...draft, [slider.name]: Number(currentTarget.value) })
        }
        onChange={() => void apply(isTimer)}
      />
      <output>{slider.text(chosen[slider.name])}</output>
    </label>
  );
  return (
    <details class="conditions">
      <summary>{t('network and timers')}</summary>
      <p class="warning" role="status">
        {warning && translate(warning.reason)}
      </p>
      <div>{NETWORK.map(renderSlider(false))}</div>
      <div>
        {TIMERS.map(renderSlider(true))}
        <p class="note">{t('A change of a timer starts a new playground.')}</p>
      </div>
    </details>
  );
}
