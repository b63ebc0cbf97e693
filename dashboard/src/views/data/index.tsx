/**
 * The Data view, also called the data browser. It offers only the tabs that the source supports: changes, leases,
 * members, users and alarms need a running cluster, and replicas and files need access to Relevo's own nodes.
 */
import { formatShortKey, type Bytes } from '../../data/bytes.js';
import {
  live,
  newKeyPrefix,
  selectedKey,
  showKey,
  tab,
  writer,
  type Tab,
} from '../../state/data.js';
import { cursor, isOverEtcd, lacksToken, seesCluster, source } from '../../state/store.js';
import { NEW_KEY, unsavedEdits } from '../../state/unsaved-edits.js';
import { viewer } from '../../state/viewer.js';
import { t } from '../../texts/translations.js';
import { Changes } from './changes.js';
import { Files } from './files.js';
import { Keys } from './keys.js';
import { Alarms, Leases, Members, Users } from './lists.js';
import { Replicas } from './nodes.js';
import { TokenTab } from './token.js';

export function DataView() {
  if (source.value === null) return <p class="empty">{t('loading …')}</p>;
  const { store } = source.value;
  if (store === null) return <p class="empty">{t('A recording cannot list keys or files.')}</p>;
  if (lacksToken.value) return <TokenTab />;
  const etcd = live.value?.store;
  const seesNodes = seesCluster.value && !isOverEtcd.value;
  const tabs = (
    [
      ['keys', t('Keys'), <Keys store={store} />],
      ['changes', t('Changes'), etcd && <Changes etcd={etcd} />],
      ['leases', t('Leases'), etcd && <Leases etcd={etcd} />],
      ['members', t('Members'), etcd && <Members etcd={etcd} />],
      ['users', t('Users'), etcd && <Users etcd={etcd} />],
      ['alarms', t('Alarms'), etcd && <Alarms etcd={etcd} />],
      ['replicas', t('Replicas'), seesNodes ? <Replicas /> : undefined],
      ['files', t('Files'), seesNodes ? <Files /> : undefined],
    ] as const satisfies readonly (readonly [Tab, string, unknown])[]
  ).filter(([, , content]) => content !== undefined);
  const [activeTab, , content] = tabs.find(([name]) => name === tab.value) ?? tabs[0] ?? [];
  return (
    <div class="data">
      <nav class="tabs" aria-label={t('kinds of data')}>
        {tabs.map(([name, label]) => (
          <button
            key={name}
            type="button"
            aria-current={name === activeTab ? 'page' : undefined}
            onClick={() => (tab.value = name)}
          >
            {label}
          </button>
        ))}
      </nav>
      {cursor.value !== null && (
        <p class="note">
          {t('Keys and files always show the current state, not the selected moment.')}
        </p>
      )}
      <UnsavedEdits />
      <div class="tab" key={viewer.value}>
        {content}
      </div>
    </div>
  );
}

/** Leads back to the edits that the user has left. */
function UnsavedEdits() {
  const openKey = newKeyPrefix.value === null ? selectedKey.value : NEW_KEY;
  const keys = [...unsavedEdits.value.keys()].filter(
    (key) => tab.value !== 'keys' || key !== openKey,
  );
  if (keys.length === 0 || writer.value === null) return null;

  const resume = (key: Bytes): void => {
    showKey(key === NEW_KEY ? null : key);
    if (key === NEW_KEY) newKeyPrefix.value = '';
  };
  return (
    <p class="notice warning unsaved">
      {t('Not saved yet:')}
      {keys.map((key) => (
        <button key={key} type="button" class="text mono" onClick={() => resume(key)}>
          <bdi>{key === NEW_KEY ? t('New key') : formatShortKey(key)}</bdi>
          {unsavedEdits.value.get(key)?.isSaving && ` (${t('saving …')})`}
        </button>
      ))}
    </p>
  );
}
