/** Draws a reading (state/reading.ts). A view says how its value looks. The other states look alike everywhere. */
import type { ComponentChildren } from 'preact';
import type { Reading } from '../../state/reading.js';
import { language, t } from '../../texts/translations.js';
import { ErrorNotice, explainError } from './login.js';

interface Props<Value> {
  readonly reading: Reading<Value>;
  readonly children: (value: Value) => ComponentChildren;
}

/** For a list or a card. An old value stays, but is faded, below its time. */
export function Shown<Value>({ reading, children }: Props<Value>) {
  if (reading.state === 'loading') return <p class="empty">{t('loading …')}</p>;
  if (reading.state === 'failed') return <ErrorNotice error={reading.error} />;
  const { state, value, readAt, error } = reading;
  // A write is followed by a read at once. A notice would make the list jump for that moment.
  const isBrief = state === 'superseded' && error === null;
  return (
    <>
      {state !== 'current' && (
        <p
          class={`is-old ${isBrief ? 'unseen' : 'notice warning'}`}
          role={error === null ? 'note' : 'alert'}
        >
          {t('Old data, read at {time}:', { time: readAt.toLocaleTimeString(language.value) })}{' '}
          {error === null ? t('waiting …') : explainError(error)}
        </p>
      )}
      {children(value)}
    </>
  );
}

/** For a cell, which has no room for a notice. It shows only a current value. */
export function ShownBriefly<Value>({ reading, children }: Props<Value>) {
  if (reading.state === 'current') return <>{children(reading.value)}</>;
  return reading.state === 'old' || reading.error !== null ? <Unknown /> : <i class="note">…</i>;
}

export const Unknown = () => <i class="note">{t('unknown')}</i>;
