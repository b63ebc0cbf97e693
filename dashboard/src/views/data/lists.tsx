/** Leases, members, users and alarms. Details are read only for the rows in view. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { endOfPrefix, fromText, shortKeyText } from '../../data/bytes.js';
import { hexId, type Etcd, type Permission } from '../../data/etcd.js';
import { showKey } from '../../state/data.js';
import { usePolled, type Polled } from '../hooks.js';
import { keysText, secondsText } from '../labels.js';
import { LongList } from '../long-list.js';
import { numberText, t } from '../translations.js';
import { Guarded, Trouble } from './login.js';

const EVERY_MS = 3_000;
const LEASE_KEYS_SHOWN = 20;

interface Props {
  readonly etcd: Etcd;
}

/** Names and addresses are chosen by users, as keys are. */
const Name = ({ of }: { of: string }) => <bdi class="mono">{shortKeyText(fromText(of))}</bdi>;

interface ListProps<Item> {
  readonly title: string;
  readonly none: string;
  readonly items: Polled<readonly Item[]>;
  readonly keyOf: (item: Item) => string;
  readonly children: (item: Item) => ComponentChildren;
}

function List<Item>({ title, none, items: { value, error }, keyOf, children }: ListProps<Item>) {
  const at = (index: number): Item => value?.[index] as Item;
  return (
    <Guarded error={error}>
      {value !== undefined && (
        <section class="card records">
          <h2>
            {title} <span class="count">{numberText(value.length)}</span>
          </h2>
          {value.length === 0 && <p class="empty">{none}</p>}
          <LongList
            count={value.length}
            rowHeight={45}
            label={title}
            keyOf={(index) => keyOf(at(index))}
          >
            {(index) => <div class="record">{children(at(index))}</div>}
          </LongList>
        </section>
      )}
    </Guarded>
  );
}

export function Leases({ etcd }: Props) {
  const leases = usePolled(() => etcd.leases(), [etcd], EVERY_MS);
  const [open, setOpen] = useState('');
  return (
    <List title={t('Leases')} none={t('There are no leases.')} items={leases} keyOf={String}>
      {(id) => (
        <>
          <span class="mono">{hexId(id)}</span>
          <LeaseTime etcd={etcd} id={id} everyMs={EVERY_MS} />
          <button
            type="button"
            class="text"
            aria-expanded={open === id}
            onClick={() => setOpen(open === id ? '' : id)}
          >
            {t('its keys')}
          </button>
          {open === id && <LeaseKeys etcd={etcd} id={id} />}
        </>
      )}
    </List>
  );
}

export function LeaseTime({ etcd, id, everyMs }: Props & { id: string; everyMs: number }) {
  const { value: lease, error } = usePolled(() => etcd.lease(id), [etcd], everyMs);
  if (lease === undefined || error !== null)
    return <span class="lease">{error === null ? '…' : t('unknown')}</span>;
  if (lease.ttl < 0) return <span class="lease">{t('ended')}</span>;
  return (
    <span class="lease">
      <progress max={lease.grantedTtl} value={lease.ttl} aria-label={t('time left')} />
      {t('{left} of {all} left', {
        left: secondsText(lease.ttl),
        all: secondsText(lease.grantedTtl),
      })}
    </span>
  );
}

function LeaseKeys({ etcd, id }: Props & { id: string }) {
  const { value: lease, error } = usePolled(() => etcd.lease(id, true), [etcd], Infinity);
  const keys = [...(lease?.keys ?? [])].sort();
  return (
    <div class="below">
      <Trouble error={error} />
      {keys.slice(0, LEASE_KEYS_SHOWN).map((key) => (
        <button key={key} type="button" class="text mono" onClick={() => showKey(key)}>
          <bdi>{shortKeyText(key)}</bdi>
        </button>
      ))}
      {lease && <p class="note">{t('{keys} in all', { keys: keysText(keys.length) })}</p>}
    </div>
  );
}

export function Members({ etcd }: Props) {
  const members = usePolled(() => etcd.members(), [etcd], EVERY_MS);
  return (
    <List title={t('Members')} none="" items={members} keyOf={({ ID }) => ID}>
      {({ ID, name = '', isLearner, clientURLs = [], peerURLs = [] }) => (
        <>
          <b>{name === '' ? t('not started') : <Name of={name} />}</b>
          <dl class="facts">
            {(
              [
                [t('id'), [hexId(ID)]],
                [t('role'), [isLearner === true ? t('learner') : t('voter')]],
                [t('for clients'), clientURLs],
                [t('for peers'), peerURLs],
              ] as const
            ).map(([label, texts]) => (
              <div key={label}>
                <dt>{label}</dt>
                {texts.map((text) => (
                  <dd key={text}>
                    <Name of={text} />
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
  const users = usePolled(() => etcd.users(), [etcd], EVERY_MS);
  return (
    <List
      title={t('Users')}
      none={t('There are no users, so everybody may do everything.')}
      items={users}
      keyOf={String}
    >
      {(user) => (
        <>
          <b>
            <Name of={user} />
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
    permissions: await etcd.permissionsOf(role),
  });
  const read = async () => Promise.all((await etcd.rolesOf(user)).map(withPermissions));
  const { value: roles, error } = usePolled(read, [etcd], 5 * EVERY_MS);
  if (roles === undefined) return <Trouble error={error} />;
  if (roles.length === 0) return <span class="note">{t('no roles')}</span>;
  return (
    <dl class="facts">
      {roles.map(({ role, permissions }) => (
        <div key={role}>
          <dt>
            {t('role')} <Name of={role} />
          </dt>
          {permissions.length === 0 && <dd>{t('no permissions')}</dd>}
          {permissions.map((permission, at) => (
            <dd key={at}>{permissionText(permission)}</dd>
          ))}
        </div>
      ))}
    </dl>
  );
}

function permissionText({ type, from, to }: Permission): string {
  const what = { READ: t('read'), WRITE: t('write'), READWRITE: t('read and write') }[type];
  const key = shortKeyText(from);
  if (to === null && from <= '\0') return `${what}: ${t('all keys')}`;
  if (to === `${from}\0`) return `${what}: ${key}`;
  if (to === endOfPrefix(from)) return `${what}: ${key}…`;
  return `${what}: [${key}, ${to === null ? '∞' : shortKeyText(to)})`;
}

export function Alarms({ etcd }: Props) {
  const alarms = usePolled(() => etcd.alarms(), [etcd], EVERY_MS);
  const meanings: Readonly<Record<string, string>> = {
    NOSPACE: t('The data has reached its quota. Delete keys and compact the history.'),
    CORRUPT: t('The data differs between nodes.'),
  };
  return (
    <List
      title={t('Alarms')}
      none={t('There are no alarms.')}
      items={alarms}
      keyOf={(each) => JSON.stringify(each)}
    >
      {({ alarm = '', memberID = '0' }) => (
        <>
          <b class="ill">{alarm}</b>
          <span>{meanings[alarm]}</span>
          <span class="note">{t('member {id}', { id: hexId(memberID) })}</span>
        </>
      )}
    </List>
  );
}
