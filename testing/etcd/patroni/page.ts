/** The commands and the configuration in docs/patroni.md. The test runs them with its own addresses and folders. */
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

/** The placeholders that the page uses for the reader's hosts. */
const DATABASES = ['10.0.1.31', '10.0.2.31', '10.0.3.31'];
const ENDPOINTS = 'proxy-1.relevo.internal:2379,proxy-2.relevo.internal:2379';
const FOLDERS = ['/etc/patroni', '/var/lib/postgresql', '/var/run/postgresql'];

const PAGE = readFileSync(join(REPOSITORY, 'docs', 'patroni.md'), 'utf8');

/** The example in this language that follows the heading. */
export function exampleOf(heading: string, language: string): string {
  const section = PAGE.split(`\n## ${heading}\n`)[1]?.split('\n## ')[0] ?? '';
  const example = section.split(`\n\`\`\`${language}\n`)[1]?.split('\n```')[0];
  if (example !== undefined) return `${example}\n`;
  throw new Error(`docs/patroni.md has no example in ${language} below "${heading}"`);
}

/** How long Patroni's lock lasts when its holder is dead. */
export function ttlMs(): number {
  const ttl = /^ *ttl: (\d+)$/m.exec(exampleOf('Configure Patroni', 'yaml'))?.[1];
  return Number(ttl) * 1_000;
}

/** `patroni.yml` of one host. */
export function configurationOf(own: DatabasePlace, { endpoints, binaries }: Places): string {
  return replaced(exampleOf('Configure Patroni', 'yaml'), [
    ['name: pg-1', `name: ${own.name}`],
    [DATABASES[0] ?? '', own.address],
    ['10.0.0.0/16', '127.0.0.0/8'],
    [ENDPOINTS, endpoints.join(',')],
    ['/usr/lib/postgresql/15/bin', binaries],
    ...FOLDERS.map((folder) => [folder, join(own.folder, folder)] as const),
  ]);
}

/** With this text, a program connects to the primary. */
export function connectionOf({ databases }: Places): string {
  const addresses = databases.map(({ address }) => address).join(',');
  return replaced(exampleOf('Connect', 'text'), [[DATABASES.join(','), addresses]]).trim();
}

/** Throws if the page does not contain one of the texts. */
function replaced(text: string, pairs: readonly (readonly [from: string, to: string])[]): string {
  return pairs.reduce((changed, [from, to]) => {
    if (changed.includes(from)) return changed.replaceAll(from, to);
    throw new Error(`the example in docs/patroni.md does not contain ${from}`);
  }, text);
}
