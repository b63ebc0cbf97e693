/** Compares the data of each replica with the results that the clients saw. */
import type { RelevoClient } from '#library/index.js';
import type { Cluster } from '#tools/cluster/index.js';
import type { LoadRecord } from './load-record.js';

const PAGE = 1_000;

/** The keys of a replica that have the load's prefix. */
export interface Replica {
  readonly name: string;
  readonly pairs: ReadonlyMap<string, { readonly text: string | null; readonly version: number }>;
}

/** The differences, each with key and replica. All lists are empty if the data is correct. */
export interface Verdict {
  /** Acknowledged writes that are missing or have another value. */
  readonly lost: readonly string[];
  /** Writes that were applied more than once. */
  readonly doubled: readonly string[];
  /** Writes that exist, although they were reported as not done or never sent. */
  readonly unexpected: readonly string[];
}

/** Reads all keys of the prefix at one revision, linearizably and directly from one node. */
export async function readReplica(
  client: RelevoClient,
  name: string,
  prefix: string,
): Promise<Replica> {
  const pairs = new Map<string, { text: string | null; version: number }>();
  const end = `${prefix}\u007f`;
  let key = prefix;
  let revision = 0;
  for (;;) {
    const page = await client.range({ key, end }, { limit: PAGE, revision });
    if (revision === 0) revision = page.revision;
    for (const pair of page.pairs) {
      pairs.set(pair.keyText, { text: pair.text, version: pair.version });
    }
    const last = page.pairs.at(-1)?.keyText;
    if (!page.more || last === undefined) return { name, pairs };
    key = `${last}\0`;
  }
}

/** Reads the data of every node directly. */
export async function verifyReplicas(cluster: Cluster, record: LoadRecord): Promise<Verdict> {
  const replicas = [];
  for (const { name } of cluster.nodes) {
    const client = await cluster.connectTo(name, { name: 'verdict' });
    try {
      replicas.push(await readReplica(client, name, record.prefix));
    } finally {
      await client.close();
    }
  }
  return verifyData(record, replicas);
}

export function verifyData(record: LoadRecord, replicas: readonly Replica[]): Verdict {
  const verdict = { lost: [], doubled: [], unexpected: [] };
  for (const replica of replicas) {
    verifyPuts(record, replica, verdict);
    verifyCounters(record, replica, verdict);
    verifyNoOtherKeys(record, replica, verdict);
  }
  return verdict;
}

interface Findings {
  readonly lost: string[];
  readonly doubled: string[];
  readonly unexpected: string[];
}

function verifyPuts(record: LoadRecord, { name, pairs }: Replica, findings: Findings): void {
  for (const [key, end] of record.puts) {
    const pair = pairs.get(key);
    const where = `${key} on ${name}`;
    if (pair === undefined) {
      if (end === 'acknowledged') findings.lost.push(where);
      continue;
    }
    if (pair.version > 1) findings.doubled.push(`${where} (version ${String(pair.version)})`);
    if (end === 'not-done' || end === 'refused') findings.unexpected.push(where);
    else if (pair.text !== key) findings.lost.push(`${where} (another value)`);
  }
}

function verifyCounters(record: LoadRecord, { name, pairs }: Replica, findings: Findings): void {
  for (const [key, { acknowledged, unknown }] of record.counters) {
    const value = Number(pairs.get(key)?.text ?? 0);
    const where = `${key} on ${name} (${String(value)}, acknowledged ${String(acknowledged)})`;
    if (value < acknowledged) findings.lost.push(where);
    if (value > acknowledged + unknown) findings.doubled.push(where);
  }
}

function verifyNoOtherKeys(record: LoadRecord, { name, pairs }: Replica, findings: Findings): void {
  for (const key of pairs.keys()) {
    if (!record.puts.has(key) && !record.counters.has(key))
      findings.unexpected.push(`${key} on ${name}`);
  }
}
