/** The legend of the cluster's picture. An etcd backend reports no timers, messages or entries, so they are omitted. */
import { isOverEtcd } from '../../state/store.js';
import { t } from '../../texts/translations.js';

export function Legend({ hasLogs = true }: { hasLogs?: boolean }) {
  const renderItem = (className: string, text: string) => (
    <li>
      <i class={className} /> {text}
    </li>
  );
  return (
    <ul class="legend term-1" aria-label={t('legend')}>
      {renderItem('stroke writes', t('writes'))}
      {renderItem('stroke reads', t('reads, in turn'))}
      {renderItem('cell committed term-2', t('t2: term 2'))}
      {!isOverEtcd.value && (
        <>
          {renderItem('arc', t('timer'))}
          {renderItem('dot flight-heartbeat', t('heartbeat'))}
          {renderItem('dot flight-entries', t('entries'))}
          {renderItem('dot flight-vote', t('vote'))}
          <li>{t('✓ yes, ✗ no')}</li>
          {hasLogs && renderItem('cell committed', t('committed'))}
          {hasLogs && renderItem('cell', t('not known to be committed'))}
        </>
      )}
    </ul>
  );
}
