/** The normal client and the operator: they use the cluster between the attacks, and check what must still be true. */
import { status } from '@grpc/grpc-js';
import { RECORDS_PREFIX } from '#core/api/reserved.js';
import { waitForEqualFiles } from '#tools/cluster/index.js';
import type { Origin } from '../grpc.js';
import type { Schema } from '../inputs/schema.js';
import type { Deployment } from '../deployment.js';
import { COUNTER, LEASE, verifiersIn, type User } from './contents.js';
import { CallFailed, HonestClient } from './honest-client.js';
import type { Secrets } from './secrets.js';
import { POLITE_ADDRESS, PoliteUser, probe } from './polite-user.js';
import { awaitRecovery } from './recovery.js';
import { comesTrue, Violation, violationOf } from './violation.js';

/** A caller without the right to write. */
export interface Attacker {
  /** Null: anonymous. */
  readonly user: User | null;
  /** Empty if it has no login. The name in its certificate may still be that of a user. */
  readonly token: string;
  readonly origin: Origin;
}

interface Range {
  readonly header: { readonly revision: string };
  readonly kvs: readonly { key: string; value?: string; version: string; mod_revision: string }[];
}

const ALL_KEYS = { key: Buffer.of(0), range_end: Buffer.of(0), keys_only: true };
/** Logins expire, and guesses must not keep the real users from logging in again. */
const LOGIN_EVERY_MS = 30_000;
/** How long the consequences of a fault may take to show. */
const CONSEQUENCE_MS_MAX = 5_000;
const STALL_MS_MAX = 90_000;

/** Snapshots and the polite user's connections come and go. */
const FILES_SLACK = 12;
const FILES_CLOSED_MS_MAX = 30_000;
/** The ways in which the cluster says that a caller needs a login. */
const NEEDS_LOGIN = [status.INVALID_ARGUMENT, status.PERMISSION_DENIED];

export class Inspector {
  readonly root: HonestClient;
  readonly politeUser: PoliteUser;
  readonly #deployment: Deployment;
  readonly #schema: Schema;
  readonly #secrets: Secrets;
  readonly #patienceMs: number;
  /** One for each proxy. */
  readonly #clients: readonly HonestClient[];
  readonly #tokens = new Map<User, string>();
  readonly #passwords: ReadonlyMap<User, string>;
  #filesAtStart: readonly number[] = [];
  #loggedInAt = -Infinity;
  /** What only root may change, as it was at the start. */
  #protected: Readonly<Record<string, string>> = {};
  /** After the last acknowledged write. Null: unknown, because a write failed. */
  #last: { readonly revision: number; readonly version: number } | null = null;
  #writes = 0;

  /** `patienceMs`: how long a normal client waits for an answer. */
  constructor(
    deployment: Deployment,
    schema: Schema,
    secrets: Secrets,
    passwords: ReadonlyMap<User, string>,
    patienceMs: number,
  ) {
    this.#passwords = passwords;
    this.politeUser = new PoliteUser(deployment, passwords.get('app') ?? '', patienceMs);
    this.#deployment = deployment;
    this.#schema = schema;
    this.#secrets = secrets;
    this.#patienceMs = patienceMs;
    const origin = { address: POLITE_ADDRESS, tls: deployment.certificate('root') };
    const port = deployment.cluster.proxies[0]?.port ?? 0;
    this.root = new HonestClient(schema, port, origin, patienceMs);
    this.#clients = this.#clientsAt(POLITE_ADDRESS);
  }

  /** Logs the users in, and notes what must not change. */
  async prepare(): Promise<void> {
    await this.#logIn();
    const directories = this.#deployment.cluster.nodes.map(({ dataDirectory }) => dataDirectory);
    const verifiers = this.#deployment.isOverEtcd ? [] : verifiersIn(directories);
    for (const [at, verifier] of verifiers.entries()) {
      this.#secrets.add(`salt or verifier ${at + 1}`, verifier);
    }
    this.#secrets.add('a private key', 'BEGIN PRIVATE KEY');
    this.#protected = await this.#readProtected();
    await this.checkDuring(() => Promise.resolve());
    this.#filesAtStart = this.#deployment.openFiles();
  }

  /** `address`: where they connect from. Users show their name in a certificate or with a token. */
  attackers(address: string, prefersCertificate: boolean): readonly Attacker[] {
    const byCertificate = prefersCertificate && !this.#deployment.isOverEtcd;
    return ([null, 'guest', 'reader'] as const).map((user) => {
      const name = user !== null && byCertificate ? user : 'stranger';
      const token = user === null || byCertificate ? '' : (this.#tokens.get(user) ?? '');
      return { user, token, origin: { address, tls: this.#deployment.certificate(name) } };
    });
  }

  /** One caller without a login at each address. */
  strangers(addresses: readonly string[]): readonly Attacker[] {
    const tls = this.#deployment.certificate('stranger');
    return addresses.map((address) => ({ user: null, token: '', origin: { address, tls } }));
  }

  /** Lets the polite user work during an attack, and then checks. Rejects with a `Violation`. */
  async checkDuring(attack: () => Promise<unknown>, deathMsMax?: number): Promise<void> {
    const [end, last] = [new AbortController(), this.#last];
    this.#last = null;
    const work = this.politeUser
      .work(this.#clients, this.#tokens.get('app') ?? '', end.signal)
      .then((writes) => {
        this.#last = last && { revision: last.revision + writes, version: last.version + writes };
      });
    const [failure] = await Promise.all([violationOf(work), attack().finally(() => end.abort())]);
    await this.check(failure, deathMsMax);
  }

  /**
   * Call it when the attackers have hung up. New clients at their addresses must get prompt answers too.
   * Rejects with a `Violation`.
   */
  async checkRecovery(addresses: readonly string[], recoveryMs?: number): Promise<void> {
    const use = (address: string) => this.#useAsNewClient(address);
    const problem = await violationOf(
      awaitRecovery([POLITE_ADDRESS, ...addresses], use, recoveryMs),
    );
    if (problem !== null) await this.check(problem);
  }

  /** The servers must close what the attackers have left. Rejects with a `Violation`. */
  async checkOpenFiles(msMax = FILES_CLOSED_MS_MAX): Promise<void> {
    const [before, now] = [this.#filesAtStart, () => this.#deployment.openFiles()];
    const areClosed = (): boolean =>
      now().every((count, at) => count <= (before[at] ?? 0) + FILES_SLACK);
    if (await comesTrue(areClosed, msMax)) return;
    throw new Violation(
      'resources',
      `open files: ${now().join()}, but ${before.join()} at the start`,
    );
  }

  /**
   * Rejects with a `Violation`: with `known`, unless it finds its cause. `deathMsMax`: how long it waits for
   * the end of a process.
   */
  async check(known: Violation | null = null, deathMsMax = CONSEQUENCE_MS_MAX): Promise<void> {
    const problem = known ?? (await violationOf(this.#use()));
    if (problem?.check === 'not-served') {
      // A process that runs out of memory stalls first. And it closes its connections before its end is reported.
      await Promise.allSettled(this.#deployment.httpPorts.map((port) => probe(port, STALL_MS_MAX)));
      await comesTrue(() => this.#deployment.death() !== null, deathMsMax);
    }
    // These explain a failed call, so they come first.
    const death = this.#deployment.death();
    if (death !== null) throw new Violation('process-ended', death);
    const { memoryMiB } = this.#deployment.options;
    const large = this.#deployment.usage().find(({ peakMiB }) => peakMiB > memoryMiB);
    if (large)
      throw new Violation('resources', `${large.name} took ${large.peakMiB} of ${memoryMiB} MiB`);
    if (problem !== null) throw problem;
  }

  /**
   * Gives an attack the login of a user who may write, and then checks. The attack must delete its keys.
   * Rejects with a `Violation`.
   */
  async lendLogin(attack: (token: string) => Promise<void>): Promise<void> {
    this.#last = null;
    await attack(this.#tokens.get('app') ?? '');
    await this.check();
  }

  /** Kills all processes. They must start again, with equal and unchanged state. Rejects with a `Violation`. */
  async checkRestart(snapshotMsMax = 2 * this.#patienceMs): Promise<void> {
    await this.#checkEqualSnapshots(snapshotMsMax);
    await this.politeUser.disconnect();
    await this.#deployment.restart(this.#deployment.processes).catch((error: unknown) => {
      throw new Violation('restart', `the cluster does not start again: ${String(error)}`);
    });
    await this.check();
    await this.#checkEqualSnapshots(snapshotMsMax);
  }

  async close(): Promise<void> {
    await this.politeUser.disconnect();
    for (const client of [this.root, ...this.#clients]) client.close();
  }

  async #use(): Promise<void> {
    const now = await this.#readProtected();
    const changed = Object.keys(now).find((part) => now[part] !== this.#protected[part]);
    if (changed !== undefined) {
      const [was = '', is = ''] = [this.#protected[changed], now[changed]];
      throw new Violation(
        'rights',
        `${changed} changed: ${is.slice(0, 400)}, not ${was.slice(0, 400)}`,
      );
    }
    if (performance.now() > this.#loggedInAt + LOGIN_EVERY_MS) await this.#logIn();
    for (const client of this.#clients) await this.#write(client);
  }

  /** One for each proxy. */
  #clientsAt(address: string): HonestClient[] {
    const origin = { address, tls: this.#deployment.certificate('stranger') };
    return this.#deployment.cluster.proxies.map(
      ({ port }) => new HonestClient(this.#schema, port, origin, this.#patienceMs),
    );
  }

  /**
   * Writes and reads through each proxy. A call without a login waits in another share of the queue,
   * so it makes one too.
   */
  async #useAsNewClient(address: string): Promise<void> {
    for (const client of this.#clientsAt(address)) {
      try {
        await this.#write(client);
        await client.call('KV/Range', { key: COUNTER }).catch((error: unknown) => {
          if (!(error instanceof CallFailed && NEEDS_LOGIN.some((code) => code === error.code)))
            throw error;
        });
      } finally {
        client.close();
      }
    }
  }

  async #logIn(): Promise<void> {
    for (const [name, password] of this.#passwords) {
      const { token } = await this.root.call<{ token: string }>('Auth/Authenticate', {
        name,
        password,
      });
      this.#tokens.set(name, token);
      this.#secrets.add(`a token of ${name}`, token, name);
    }
    this.#loggedInAt = performance.now();
  }

  /** No attacker may write. So each write of the normal client makes exactly the next revision. Returns the value. */
  async #write(client: HonestClient): Promise<string> {
    const [token, last] = [this.#tokens.get('app'), this.#last];
    const value = Buffer.from(`write ${++this.#writes}`);
    this.#last = null;
    await client.call('KV/Put', { key: COUNTER, value }, token);
    const { header, kvs } = await client.call<Range>('KV/Range', { key: COUNTER }, token);
    const [revision, version] = [Number(header.revision), Number(kvs[0]?.version)];
    if (!this.#deployment.promises('rights')) return value.toString();
    const isThere = kvs[0]?.value === value.toString('base64');
    if (!isThere || (last !== null && version !== last.version + 1)) {
      throw new Violation('rights', 'a write of the normal client is lost, or its key was changed');
    }
    // In front of etcd, the proxies also write their records.
    if (!this.#deployment.isOverEtcd && last !== null && revision !== last.revision + 1) {
      throw new Violation('rights', `somebody else wrote after revision ${last.revision}`);
    }
    this.#last = { revision, version };
    return value.toString();
  }

  async #readProtected(): Promise<Record<string, string>> {
    if (!this.#deployment.promises('rights')) return {};
    // etcd does not see the certificate of a client.
    const call = <Response>(name: string, request: object): Promise<Response> =>
      this.root.call<Response>(name, request, this.#tokens.get('root'));
    const [keys, auth, cluster, lease, history] = await Promise.all([
      call<Range>('KV/Range', ALL_KEYS),
      call<{ enabled?: boolean; authRevision: string }>('Auth/AuthStatus', {}),
      call<{ members: { ID: string }[] }>('Cluster/MemberList', {}),
      call<{ grantedTTL?: string }>('Lease/LeaseTimeToLive', { ID: LEASE }),
      call('KV/Range', { key: COUNTER, revision: 1 }).then(
        () => 'complete',
        (error: unknown) => {
          if (error instanceof CallFailed && error.code === status.OUT_OF_RANGE) return 'compacted';
          throw error;
        },
      ),
    ]);
    const pairs = keys.kvs
      .filter(
        ({ key }) => key !== COUNTER.toString('base64') && !atob(key).startsWith(RECORDS_PREFIX),
      )
      .map((pair) => `${JSON.stringify(atob(pair.key))}@${pair.mod_revision}`);
    return {
      'the keys': pairs.join(),
      'the users and roles': `enabled ${String(auth.enabled)}, revision ${auth.authRevision}`,
      'the members': cluster.members.map(({ ID }) => ID).join(),
      'the lease of root': String(lease.grantedTTL),
      'the history': history,
    };
  }

  /** Each node writes a snapshot from its own state. One that has a new write has everything before it. */
  async #checkEqualSnapshots(msMax: number): Promise<void> {
    const value = await this.#write(this.root);
    const { nodes } = this.#deployment.cluster;
    const files = await waitForEqualFiles(nodes, [value], msMax);
    if (files.equal === null) throw new Violation('restart', `snapshots differ: ${files.found}`);
  }
}
