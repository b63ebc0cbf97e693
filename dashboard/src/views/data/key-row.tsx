/** The columns of the table of keys: the name, the value and the remaining time. */
import { addLease, NO_LEASE, type KeyStore, type Pair } from '../../data/key-store.js';
import { live, selectedKey, showKey, showsValues } from '../../state/data.js';
import { NO_REFRESH, useReading } from '../../state/reading.js';
import { t } from '../../texts/translations.js';
import { Icon } from '../widgets/icon.js';
import { ShortValue, TimeLeft } from './cells.js';
import { CandidateCell, useIsLock } from './locks.js';
import { ShownBriefly } from './shown.js';

export type Style = Readonly<Record<string, number>>;

export const ValuesSwitch = () => (
  <button type="button" class="text" onClick={() => (showsValues.value = !showsValues.value)}>
    {showsValues.value ? t('hide values') : t('show values')}
  </button>
);

export function ColumnHeadings() {
  return (
    <div class="column-headings">
      <span class="grows">{t('name')}</span>
      <span class="value-cell">
        <ValuesSwitch />
      </span>
      <span class="time-cell">{t('expires in')}</span>
    </div>
  );
}

interface Props {
  readonly store: KeyStore;
  readonly pair: Pair;
  /** The part of the key that the row shows. */
  readonly name: string;
  readonly style?: Style;
}

export function KeyRow({ store, pair: listed, name, style = {} }: Props) {
  const etcd = live.value?.store;
  const withLease = useReading(
    { subject: [listed.key, listed.modRevision], everyMs: NO_REFRESH },
    () => addLease(store, listed),
  );
  const pair = withLease.value ?? listed;
  const isLock = useIsLock(pair);
  return (
    <div class="tree-row key" style={style}>
      <button
        type="button"
        aria-current={selectedKey.value === pair.key ? 'true' : undefined}
        onClick={() => showKey(pair.key)}
      >
        <bdi>{name}</bdi>
      </button>
      {etcd && isLock ? (
        <span class="value-cell lock-candidate">
          <CandidateCell etcd={etcd} pair={pair} />
        </span>
      ) : (
        showsValues.value && (
          <span class="value-cell">
            <ShortValue store={store} pair={listed} />
          </span>
        )
      )}
      <span class="time-cell">
        <ShownBriefly reading={withLease}>
          {({ lease }) =>
            lease !== NO_LEASE &&
            (etcd ? <TimeLeft etcd={etcd} lease={lease} /> : <Icon name="clock" />)
          }
        </ShownBriefly>
      </span>
    </div>
  );
}
