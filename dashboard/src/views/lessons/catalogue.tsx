/**
 * Lists the planted bugs: deliberately wrong rules of the protocol, which the tests must find. It shows a bug's trace
 * (a run that fails) step by step. The traces exist only in English, so this part is not translated.
 */
import { useEffect } from 'preact/hooks';
import { bugs, currentTrace, loadBugs, openTrace, traceStep } from '../../state/catalogue.js';
import { openPlayground } from '../../state/commands.js';
import { STANDARD_START, view } from '../../state/store.js';

const STEPS_BEFORE = 5;
const STEPS_AFTER = 3;

export function Catalogue() {
  useEffect(() => void loadBugs(), []);
  return (
    <ul class="lesson-list">
      {bugs.value.map((bug) => (
        <li key={bug.name}>
          <button type="button" onClick={() => void openTrace(bug)}>
            <b>{bug.name.replaceAll('-', ' ')}</b>
            <span>{bug.what}</span>
          </button>
        </li>
      ))}
    </ul>
  );
}

export function TraceViewer() {
  const trace = currentTrace.value;
  if (trace === null) return null;
  const { bug, head, steps } = trace;
  const lastStep = steps.length - 1;
  const step = Math.min(traceStep.value, lastStep);
  const goToStep = (to: number): void => {
    traceStep.value = Math.max(0, Math.min(lastStep, to));
  };
  const firstShown = Math.max(0, step - STEPS_BEFORE);
  return (
    <section class="trace" aria-label={`counter-example of ${bug.name}`}>
      <div>
        <h2>{bug.what}</h2>
        <p class="quiet">{`${bug.name} · ${bug.rule} · ${bug.foundBy} · ${bug.source}`}</p>
      </div>
      <p class="row">
        <button type="button" onClick={() => (currentTrace.value = null)}>
          all bugs
        </button>
        <button type="button" disabled={step === 0} onClick={() => goToStep(step - 1)}>
          previous step
        </button>
        <button
          type="button"
          class="accent"
          disabled={step === lastStep}
          onClick={() => goToStep(step + 1)}
        >
          next step
        </button>
        <button type="button" disabled={step === lastStep} onClick={() => goToStep(lastStep)}>
          last step
        </button>
        <input
          type="range"
          aria-label="step"
          min={0}
          max={lastStep}
          value={step}
          onInput={({ currentTarget }) => goToStep(Number(currentTarget.value))}
        />
        <output>{`${step + 1} of ${steps.length}`}</output>
        <button type="button" onClick={() => tryInPlayground(bug.name)}>
          try this bug in the playground
        </button>
      </p>
      {firstShown === 0 && head.length > 0 && <pre class="quiet">{head.join('\n')}</pre>}
      <ol start={firstShown + 1}>
        {steps.slice(firstShown, step + STEPS_AFTER + 1).map((lines, index) => (
          <li
            key={firstShown + index}
            {...(firstShown + index === step && { 'aria-current': 'step' })}
          >
            <pre class={firstShown + index > step ? 'quiet' : ''}>{lines.join('\n')}</pre>
          </li>
        ))}
      </ol>
    </section>
  );
}

/** Starts a playground with the same wrong rule. The user has to find out how to break the cluster. */
function tryInPlayground(name: string): void {
  openPlayground({ start: { ...STANDARD_START, rulesOff: [name] } });
  view.value = 'cluster';
}
