/** The network and the timers of the playground, as sliders. They warn of settings that cannot work. */
import { useState } from 'preact/hooks';
import type { SimulatedConditions } from '../../../proto/generated/relevo/v1/status.js';
import { warningOf } from '../state/conditions.js';
import { applyAction, frame, restartWith } from '../state/store.js';
import { msText } from './labels.js';
import { t, translate, type Text } from './translations.js';

type Name = keyof SimulatedConditions;

interface Dial {
  readonly name: Name;
  readonly label: Text;
  readonly max: number;
  readonly step: number;
  readonly text: (value: number) => string;
}

const percent = (part: number): string => `${(part * 100).toFixed(0)} %`;

const NETWORK: readonly Dial[] = [
  { name: 'linkMs', label: 'delay', max: 1_500, step: 10, text: msText },
  { name: 'jitter', label: 'jitter', max: 1, step: 0.05, text: percent },
  { name: 'loss', label: 'loss', max: 0.9, step: 0.05, text: percent },
];
const TIMERS: readonly Dial[] = [
  { name: 'heartbeatMs', label: 'heartbeat', max: 1_000, step: 20, text: msText },
  { name: 'electionMs', label: 'election timeout', max: 4_000, step: 50, text: msText },
];

export function Conditions() {
  /** The values of the slider that the user is moving. */
  const [moved, setMoved] = useState<Partial<SimulatedConditions>>({});
  const now = frame.value?.status.conditions;
  if (now === undefined) return null;
  const wanted = { ...now, ...moved };
  const warning = warningOf(wanted);
  const apply = async (isTimer: boolean): Promise<void> => {
    if (warning?.isRefused === true) return;
    const { linkMs, jitter, loss } = wanted;
    if (isTimer) await restartWith(wanted);
    else await applyAction({ type: 'network', linkMs, jitter, loss });
    setMoved({});
  };
  const dialOf = (isTimer: boolean) => (dial: Dial) => (
    <label key={dial.name}>
      <span>{t(dial.label)}</span>
      <input
        type="range"
        min={dial.name === 'jitter' || dial.name === 'loss' ? 0 : dial.step}
        max={dial.max}
        step={dial.step}
        value={wanted[dial.name]}
        aria-valuetext={dial.text(wanted[dial.name])}
        onInput={({ currentTarget }) =>
          setMoved({ ...moved, [dial.name]: Number(currentTarget.value) })
        }
        onChange={() => void apply(isTimer)}
      />
      <output>{dial.text(wanted[dial.name])}</output>
    </label>
  );
  return (
    <details class="conditions">
      <summary>{t('network and timers')}</summary>
      <p class="warning" role="status">
        {warning && translate(warning.reason)}
      </p>
      <div>{NETWORK.map(dialOf(false))}</div>
      <div>
        {TIMERS.map(dialOf(true))}
        <p class="note">{t('A change of a timer starts a new playground.')}</p>
      </div>
    </details>
  );
}
