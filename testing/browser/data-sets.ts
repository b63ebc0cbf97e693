/** Data as users have it, for tests and for pictures. It is the same in each run. */
import { createHash } from 'node:crypto';
import type { Relevo } from '#library/index.js';

export interface DataSet {
  readonly name: string;
  readonly count: number;
  readonly pairAt: (index: number) => readonly [key: string, value: string | Uint8Array];
  /** The folders to open, one after another, and then the key. */
  readonly path: readonly (string | RegExp)[];
}

const pick = (from: readonly string[], index: number): string => from[index % from.length] ?? '';
const digest = (index: number): Buffer => createHash('sha512').update(String(index)).digest();

export const LESSON_KEYS: DataSet = {
  name: 'lessons',
  count: 3,
  pairAt: (index) => [pick(['x', 'y', 'z'], index), String(index + 1)],
  path: ['x'],
};

export const SERVICES: DataSet = {
  name: 'services',
  count: 500,
  pairAt: (index) => {
    const service = pick(['billing', 'checkout', 'inventory', 'search', 'shipping'], index);
    const instance = `${service}-${String(index).padStart(4, '0')}`;
    const record = {
      instance,
      address: `10.0.${index % 7}.${10 + (index % 200)}`,
      port: 8443,
      healthy: true,
      zone: `eu-west-1${pick(['a', 'b', 'c'], index)}`,
      tags: ['production', 'v2.14.1'],
      check: { url: `https://${instance}.internal.example.com:8443/healthz`, intervalSeconds: 10 },
      image: `registry.example.com/shop/${service}@sha256:${digest(index).toString('hex', 0, 32)}`,
    };
    return [`/services/production/${service}/${instance}/config`, JSON.stringify(record)];
  },
  path: [/^checkout\//, /^checkout-0006\//, 'config'],
};

export const KUBERNETES: DataSet = {
  name: 'kubernetes',
  count: 100_000,
  pairAt: (index) => {
    const kind = pick(
      ['pods', 'events', 'pods', 'secrets', 'replicasets', 'configmaps', 'endpointslices'],
      index,
    );
    const id = digest(index).toString('hex');
    const name = `payment-gateway-worker-${id.slice(0, 10)}-${id.slice(10, 15)}`;
    const head = Buffer.from(`k8s\0\n\t\n\x02v1\x12\x03Pod\x12\n${name}`, 'latin1');
    const value = Buffer.concat([head, Buffer.alloc(1_024, digest(index))]);
    return [
      `/registry/${kind}/team-${String(index % 40).padStart(2, '0')}-production/${name}`,
      value,
    ];
  },
  path: [/^pods\//, /^team-00-/, /^payment-gateway/],
};

const WRITES_AT_ONCE = 200;

/** Replaces all keys by the data set. */
export async function fill(relevo: Relevo, { count, pairAt }: DataSet): Promise<void> {
  await relevo.delete({ all: true });
  for (let from = 0; from < count; from += WRITES_AT_ONCE) {
    const length = Math.min(WRITES_AT_ONCE, count - from);
    await Promise.all(Array.from({ length }, (_, at) => relevo.put(...pairAt(from + at))));
  }
}
