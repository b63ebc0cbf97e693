/** What the symbols and colours of the picture and of the logs mean. */
import { isOverEtcd } from '../state/store.js';
import { iconOf } from './labels.js';
import { t } from './translations.js';

export function Legend() {
  const keyed = (mark: string, text: string) => (
    <li>
      <i class={mark} /> {text}
    </li>
  );
  return (
    <ul class="legend" aria-label={t('legend')}>
      {(['leader', 'follower', 'candidate', 'down'] as const).map((standing) => (
        <li key={standing}>
          <b>{iconOf(standing)}</b> {t(standing)}
        </li>
      ))}
      {keyed('terms', t('a colour for each term'))}
      {!isOverEtcd.value && (
        <>
          {keyed('arc', t('timer'))}
          {keyed('dot flight-heartbeat', t('heartbeat'))}
          {keyed('dot flight-entries', t('entries'))}
          {keyed('dot flight-vote', t('vote'))}
          {keyed('cell committed', t('committed'))}
          {keyed('cell', t('not committed'))}
        </>
      )}
    </ul>
  );
}
