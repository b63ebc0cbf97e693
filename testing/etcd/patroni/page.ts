/**
 * The commands in docs/etcd.md, and the configuration in examples/patroni.yml. The test runs them with its own
 * addresses and folders.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path/posix';
import { REPOSITORY } from '../../fault-injection/repository.js';

export interface DatabasePlace {
  readonly name: string;
  readonly address: string;
  /** Everything of this host is in it. */
  readonly folder: string;
}

export interface Places {
  readonly databases: readonly DatabasePlace[];
  /** The addresses of the proxies, as `host:port`. */
  readonly endpoints: readonly string[];
  /** Where the programs of PostgreSQL are. */
  readonly binaries: string;
}

/** The placeholders that the example uses for the reader's hosts. */
const ADDRESS = '10.0.1.31';
const ENDPOINTS = 'proxy-1.relevo.internal:2379,proxy-2.relevo.internal:2379';
const FOLDERS = ['/etc/patroni', '/var/lib/postgresql', '/var/run/postgresql'];

export const CONFIGURATION = readFileSync(join(REPOSITORY, 'examples', 'patroni.yml'), 'utf8');

/** The commands that give Patroni a user. */
export function userCommands(): string {
  const page = readFileSync(join(REPOSITORY, 'docs', 'etcd.md'), 'utf8');
  const commands = /^## Patroni\n.*?^```sh\n(.*?)^```/ms.exec(page)?.[1];
  if (commands !== undefined) return commands;
  throw new Error('docs/etcd.md has no commands below "Patroni"');
}

/** How long Patroni's lock lasts when its holder is dead. */
export function ttlMs(): number {
  const ttl = /^ *ttl: (\d+)$/m.exec(CONFIGURATION)?.[1];
  return Number(ttl) * 1_000;
}

/** `patroni.yml` of one host. */
export function configurationOf(own: DatabasePlace, { endpoints, binaries }: Places): string {
  return replaced(CONFIGURATION, [
    ['name: pg-1', `name: ${own.name}`],
    [ADDRESS, own.address],
    ['10.0.0.0/16', '127.0.0.0/8'],
    [ENDPOINTS, endpoints.join(',')],
    ['/usr/lib/postgresql/15/bin', binaries],
    ...FOLDERS.map((folder) => [folder, join(own.folder, folder)] as const),
  ]);
}

/** With this text, a program connects to the primary. */
export function connectionOf({ databases }: Places): string {
  const addresses = databases.map(({ address }) => address).join(',');
  return `host=${addresses} dbname=app user=app password=SECRET-APP target_session_attrs=read-write connect_timeout=2 tcp_user_timeout=5000`;
}

/** Throws if the example does not contain one of the texts. */
function replaced(text: string, pairs: readonly (readonly [from: string, to: string])[]): string {
  return pairs.reduce((changed, [from, to]) => {
    if (changed.includes(from)) return changed.replaceAll(from, to);
    throw new Error(`examples/patroni.yml does not contain ${from}`);
  }, text);
}
