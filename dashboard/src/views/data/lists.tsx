/**
 * The read-only tabs of the data browser: leases, members, users and alarms. The details of a lease or a user cost a
 * request each, so they are read only for the rows in view.
 */
import { isDeadline } from '#core/api/reserved.js';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { endOfPrefix, formatShortKey, fromText } from '../../data/bytes.js';
import { hexId, type Etcd, type Lease, type Permission } from '../../data/etcd.js';
import { showKey } from '../../state/data.js';
import { useReading, type Reading } from '../../state/reading.js';
import { formatNumber, t } from '../../texts/translations.js';
import { formatKeyCount, formatSeconds } from '../formats.js';
import { LongList } from '../widgets/long-list.js';
import { LoginGate } from './login.js';
import { Shown, ShownBriefly } from './shown.js';

const REFRESH_MS = 3_000;
const DETAILS_REFRESH_MS = 15_000;
const WHOLE_LIST = { subject: [], everyMs: REFRESH_MS };
const ROW_HEIGHT = 45;
const NONE_EXPANDED = '';
const LEASE_KEYS_SHOWN = 20;

interface Props {
  readonly etcd: Etcd;
}

/** Users choose names and addresses, so they are escaped like keys. */
export const EscapedText = ({ text }: { text: string }) => (
  <bdi class="mono">{formatShortKey(fromText(text))}</bdi>
);

/** Shows an id as the command `relevo` takes it, and also as etcdctl does if that differs. */
const Id = ({ id }: { id: string }) => (
  <span class="mono">
    {id} {hexId(id) !== id && <small>(etcdctl: {hexId(id)})</small>}
  </span>
);

interface ListProps<Item> {
  readonly title: string;
  readonly emptyText: string;
  readonly items: Reading<readonly Item[]>;
  readonly getKey: (item: Item) => string;
  readonly children: (item: Item) => ComponentChildren;
}

function List<Item>({ title, emptyText, items, getKey, children }: ListProps<Item>) {
  return (
    <LoginGate error={items.error}>
      <section class="card records">
        <h2>
          {title} {items.value && <span class="count">{formatNumber(items.value.length)}</span>}
        </h2>
        <Shown reading={items}>
          {(all) => (
            <>
              {all.length === 0 && <p class="empty">{emptyText}</p>}
              <LongList
                count={all.length}
                rowHeight={ROW_HEIGHT}
                label={title}
                getKey={(index) => getKey(all[index] as Item)}
              >
                {(index) => <div class="record">{children(all[index] as Item)}</div>}
              </LongList>
            </>
          )}
        </Shown>
      </section>
    </LoginGate>
  );
}

export function Leases({ etcd }: Props) {
  const leases = useReading(WHOLE_LIST, () => etcd.leases());
  const [expandedId, setExpandedId] = useState(NONE_EXPANDED);
  return (
    <List title={t('Leases')} emptyText={t('There are no leases.')} items={leases} getKey={String}>
      {(id) => (
        <>
          <Id id={id} />
          <LeaseTime etcd={etcd} id={id} everyMs={REFRESH_MS} />
          <button
            type="button"
            class="text"
            aria-expanded={expandedId === id}
            onClick={() => setExpandedId(expandedId === id ? NONE_EXPANDED : id)}
          >
            {t('its keys')}
          </button>
          {expandedId === id && <LeaseKeys etcd={etcd} id={id} />}
        </>
      )}
    </List>
  );
}

export function LeaseTime({ etcd, id, everyMs }: Props & { id: string; everyMs: number }) {
  const lease = useReading({ subject: [id], everyMs }, () => etcd.lease(id));
  return (
    <span class="lease">
      <ShownBriefly reading={lease}>{(value) => describeTimeLeft(id, value)}</ShownBriefly>
    </span>
  );
}

function describeTimeLeft(id: string, { ttl, grantedTtl }: Lease) {
  if (ttl < 0) return t('ended');
  // A deadline does not tell how long the whole time was.
  if (isDeadline(BigInt(id))) return t('in {left}', { left: formatSeconds(ttl) });
  return (
    <>
      <progress max={grantedTtl} value={ttl} aria-label={t('time left')} />
      {t('{left} of {all} left', { left: formatSeconds(ttl), all: formatSeconds(grantedTtl) })}
    </>
  );
}

function LeaseKeys({ etcd, id }: Props & { id: string }) {
  const reading = useReading({ subject: [id], everyMs: DETAILS_REFRESH_MS }, async () =>
    (await etcd.lease(id, true)).keys.toSorted(),
  );
  return (
    <div class="below">
      <Shown reading={reading}>
        {(keys) => (
          <>
            {keys.slice(0, LEASE_KEYS_SHOWN).map((key) => (
              <button key={key} type="button" class="text mono" onClick={() => showKey(key)}>
                <bdi>{formatShortKey(key)}</bdi>
              </button>
            ))}
            <p class="note">{t('{keys} in all', { keys: formatKeyCount(keys.length) })}</p>
          </>
        )}
      </Shown>
    </div>
  );
}

export function Members({ etcd }: Props) {
  const members = useReading(WHOLE_LIST, () => etcd.members());
  return (
    <List title={t('Members')} emptyText="" items={members} getKey={({ ID }) => ID}>
      {({ ID, name = '', isLearner, clientURLs = [], peerURLs = [] }) => (
        <>
          <b>{name === '' ? t('not started') : <EscapedText text={name} />}</b>
          <dl class="facts">
            <div>
              <dt>{t('id')}</dt>
              <dd>
                <Id id={ID} />
              </dd>
            </div>
            {(
              [
                [t('role'), [isLearner === true ? t('learner') : t('voter')]],
                [t('for clients'), clientURLs],
                [t('for peers'), peerURLs],
              ] as const
            ).map(([label, texts]) => (
              <div key={label}>
                <dt>{label}</dt>
                {texts.map((text) => (
                  <dd key={text}>
                    <EscapedText text={text} />
                  </dd>
                ))}
              </div>
            ))}
          </dl>
        </>
      )}
    </List>
  );
}

export function Users({ etcd }: Props) {
  const users = useReading(WHOLE_LIST, () => etcd.users());
  return (
    <List
      title={t('Users')}
      emptyText={t('There are no users, so everybody may do everything.')}
      items={users}
      getKey={String}
    >
      {(user) => (
        <>
          <b>
            <EscapedText text={user} />
          </b>
          <Roles etcd={etcd} user={user} />
        </>
      )}
    </List>
  );
}

function Roles({ etcd, user }: Props & { user: string }) {
  const withPermissions = async (role: string) => ({
    role,
    permissions: await etcd.rolePermissions(role),
  });
  const read = async () => Promise.all((await etcd.userRoles(user)).map(withPermissions));
  const roles = useReading({ subject: [user], everyMs: DETAILS_REFRESH_MS }, read);
  return <Shown reading={roles}>{describeRoles}</Shown>;
}

function describeRoles(roles: readonly { role: string; permissions: readonly Permission[] }[]) {
  if (roles.length === 0) return <span class="note">{t('no roles')}</span>;
  return (
    <dl class="facts">
      {roles.map(({ role, permissions }) => (
        <div key={role}>
          <dt>
            {t('role')} <EscapedText text={role} />
          </dt>
          {permissions.length === 0 && <dd>{t('no permissions')}</dd>}
          {permissions.map((permission, index) => (
            <dd key={index}>{describePermission(permission)}</dd>
          ))}
        </div>
      ))}
    </dl>
  );
}

function describePermission({ type, from, to }: Permission): string {
  const access = { READ: t('read'), WRITE: t('write'), READWRITE: t('read and write') }[type];
  const key = formatShortKey(from);
  // The cases are: all keys, a single key, a prefix, and any other range.
  if (to === null && from <= '\0') return `${access}: ${t('all keys')}`;
  if (to === `${from}\0`) return `${access}: ${key}`;
  if (to === endOfPrefix(from)) return `${access}: ${key}…`;
  return `${access}: [${key}, ${to === null ? '∞' : formatShortKey(to)})`;
}

export function Alarms({ etcd }: Props) {
  const alarms = useReading(WHOLE_LIST, () => etcd.alarms());
  const explanations: Readonly<Record<string, string>> = {
    NOSPACE: t('The data has reached its quota. Delete keys and compact the history.'),
    CORRUPT: t('The data differs between nodes.'),
  };
  return (
    <List
      title={t('Alarms')}
      emptyText={t('There are no alarms.')}
      items={alarms}
      getKey={(each) => JSON.stringify(each)}
    >
      {({ alarm = '', memberID = '0' }) => (
        <>
          <b class="ill">{alarm}</b>
          <span>{explanations[alarm]}</span>
          <span class="note">{t('member {id}', { id: memberID })}</span>
        </>
      )}
    </List>
  );
}
