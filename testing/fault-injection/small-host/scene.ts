/**
 * What the activities on small hosts share: a store that is nearly full, its clients, and two leases that must survive.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { createSecureContext } from 'node:tls';
import { Relevo } from '#library/index.js';
import { sumOfMetric } from '../../bench/metrics.js';
import type { Cluster } from '#tools/cluster/index.js';
import { HonestClient } from '../../attacker/checks/honest-client.js';
import { frame, type Origin } from '../../attacker/grpc.js';
import { Schema } from '../../attacker/inputs/schema.js';
import { Relay } from '../../etcd/relay.js';
import { REPOSITORY } from '../repository.js';
import { BALLAST } from '../systems/system.js';
import { PASSWORD, POLITE_ADDRESS, tlsDirectoryOf, type UserName } from '../systems/users.js';

/** Overload may make everything slow. Only a step that takes longer than this is a failure. */
export const STEP_MS_MAX = 240_000;

/** The heavy users connect from `BULK_ADDRESS`, which the system chooses. */
export const BULK_ADDRESS = '127.0.0.1';
export const SLOW_ADDRESS = '127.0.0.3';
export const ATTACKER_ADDRESS = '127.0.0.66';

/** These keys are written once, and stay. */
export const KEPT = `${BALLAST}kept/`;
export const TINY_VALUE = Buffer.alloc(100, 't');
export const LARGE_VALUE = Buffer.alloc(1_000_000, 'L');
export const KEYS_PER_TRANSACTION = 125;

/** The kept keys take this share of the quota. The activities fill the rest again and again. */
const KEPT_SHARE = 0.8;
const LEASE_SECONDS = 20;

export class Scene {
  readonly schema = new Schema(REPOSITORY);
  /** The number of keys below `KEPT`. */
  keptKeys = 0;
  #names = 0;

  private constructor(
    readonly cluster: Cluster,
    /** The connection of the user `bulk` for writes. */
    readonly writer: Relevo,
  ) {}

  /** Fills the store with at most `tinyKeys` tiny values, and then with large ones. */
  static async fill(cluster: Cluster, tinyKeys: number): Promise<Scene> {
    const scene = new Scene(cluster, await connectAs(cluster, 'bulk'));
    const times = (length: number, put: () => Promise<unknown>): Promise<unknown> =>
      Promise.all(Array.from({ length }, put));
    while (scene.keptKeys < tinyKeys && (await scene.#bytesToFill()) > 0) {
      await times(40, () => scene.putTinyValues(KEPT));
      scene.keptKeys += 40 * KEYS_PER_TRANSACTION;
    }
    let largeKeys = Math.max(0, Math.floor((await scene.#bytesToFill()) / LARGE_VALUE.length));
    scene.keptKeys += largeKeys;
    await times(4, async () => {
      while (largeKeys-- > 0) await scene.writer.put(scene.newName(KEPT), LARGE_VALUE);
    });
    return scene;
  }

  get proxyPort(): number {
    return this.cluster.proxies[0]?.port ?? 0;
  }

  /** Returns a key or prefix that was not used before. */
  newName(prefix: string): string {
    return `${prefix}${this.#names++}/`;
  }

  putTinyValues(prefix: string): Promise<unknown> {
    const success = Array.from({ length: KEYS_PER_TRANSACTION }, () => {
      return { kind: 'put', key: this.newName(prefix), value: TINY_VALUE } as const;
    });
    return this.writer.txn({ success });
  }

  originOf(name: UserName, address = BULK_ADDRESS): Origin {
    const read = (file: string): Buffer =>
      readFileSync(join(tlsDirectoryOf(this.cluster, name), file));
    const tls = createSecureContext({ cert: read('client.pem'), key: read('client.key') });
    return { address, tls };
  }

  /** `method`: such as `KV/Put`. */
  encode(method: string, request: object): Buffer {
    const type = this.schema.method(method).request;
    return Buffer.from(type.encode(type.fromObject(request)).finish());
  }

  frame(method: string, request: object): Buffer {
    return frame(this.encode(method, request));
  }

  /**
   * Keeps one lease alive with our library, and one with etcd's API. The returned function ends that,
   * and lists the failures.
   */
  async holdLeases(): Promise<() => Promise<string[]>> {
    const failures: string[] = [];
    const relay = await Relay.from(POLITE_ADDRESS, `127.0.0.1:${this.proxyPort}`);
    const ours = await connectAs(this.cluster, 'polite', [relay.address]);
    const { lease } = await ours.lease.grant(LEASE_SECONDS);
    const kept = ours.lease.keepAlive(lease);
    const origin = this.originOf('polite', POLITE_ADDRESS);
    const etcd = new HonestClient(this.schema, this.proxyPort, origin, LEASE_SECONDS * 1_000);
    const { ID } = await etcd.call<{ ID: string }>('Lease/LeaseGrant', { TTL: LEASE_SECONDS });
    // As in etcd, every user may revoke a lease without keys, and the hostile client tries that.
    await ours.put(`${BALLAST}lease/ours`, '', { lease });
    await etcd.call('KV/Put', { key: Buffer.from(`${BALLAST}lease/etcd`), lease: ID });
    const stopped = new AbortController();
    const renew = async (): Promise<void> => {
      while (!stopped.signal.aborted) {
        await pause(1_000);
        const { TTL = '0' } = await etcd.call<{ TTL?: string }>('Lease/LeaseKeepAlive', { ID });
        if (Number(TTL) <= 0) throw new Error(`it had ended at ${new Date().toISOString()}`);
      }
    };
    const renewing = renew().catch((error: unknown) =>
      failures.push(`the lease of etcd's API: ${String(error)}`),
    );
    return async () => {
      stopped.abort();
      kept.stop();
      const [loss] = await Promise.all([kept.ended, renewing]);
      if (loss !== null) failures.push(`the lease of our library: ${loss.message}`);
      etcd.close();
      await ours.close();
      relay.close();
      return failures;
    };
  }

  async #bytesToFill(): Promise<number> {
    const leader = await this.cluster.leader().catch(() => null);
    const nodes = leader === null ? this.cluster.nodes.slice(0, 1) : [this.cluster.node(leader)];
    const quota = await sumOfMetric(nodes, 'etcd_server_quota_backend_bytes');
    return KEPT_SHARE * quota - (await sumOfMetric(nodes, 'etcd_mvcc_db_total_size_in_bytes'));
  }
}

/** Logs in with the password. */
export function connectAs(
  cluster: Cluster,
  name: 'polite' | 'bulk',
  endpoints = cluster.endpoints,
): Promise<Relevo> {
  return Relevo.connect(endpoints, {
    tls: { directory: tlsDirectoryOf(cluster, 'stranger') },
    user: { name, password: PASSWORD },
    timeoutMs: STEP_MS_MAX,
    // A node must not hide that the proxy does not serve.
    proxyOnly: true,
  });
}

/** The fields of etcd's API that select a prefix which ends with a slash. */
export function rangeOf(prefix: string): { key: Buffer; range_end: Buffer } {
  return { key: Buffer.from(prefix), range_end: Buffer.from(`${prefix.slice(0, -1)}0`) };
}
