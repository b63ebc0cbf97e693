/** The normal client and the operator: they use the cluster between the attacks, and check what must still be true. */
import { status } from '@grpc/grpc-js';
import { LogReader, waitForEqualFiles, type LogLine } from '../../../tools/cluster/index.js';
import { until } from '../../end-to-end/temporary.js';
import type { Origin } from '../grpc.js';
import type { Schema } from '../inputs/schema.js';
import type { Target } from '../target.js';
import { fill, LEASE, verifiersIn, type User } from './contents.js';
import { CallFailed, HonestClient } from './honest-client.js';
import type { Secrets } from './secrets.js';
import { Violation } from './violation.js';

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

const COUNTER = Buffer.from('app/counter');
const ALL_KEYS = { key: Buffer.of(0), range_end: Buffer.of(0), keys_only: true };
/** Logins expire, and guesses must not keep the real users from logging in again. */
const LOGIN_EVERY_MS = 30_000;
/** A slow host may cost one link. More losses in this time are a violation. */
const LINKS_WINDOW_MS = 60_000;
/** How long the consequences of a fault may take to show. */
const CONSEQUENCE_MS_MAX = 5_000;

export class Inspector {
  readonly root: HonestClient;
  readonly #target: Target;
  readonly #secrets: Secrets;
  readonly #patienceMs: number;
  /** One for each proxy. */
  readonly #clients: readonly HonestClient[];
  readonly #tokens = new Map<User, string>();
  #passwords: ReadonlyMap<User, string> = new Map();
  #loggedInAt = -Infinity;
  #logs: readonly LogReader[] = [];
  #linkLosses: readonly LogLine[] = [];
  /** What only root may change, as it was at the start. */
  #protected: Readonly<Record<string, string>> = {};
  /** After the last acknowledged write. Null: unknown, because a write failed. */
  #last: { readonly revision: number; readonly version: number } | null = null;
  #writes = 0;

  /** `patienceMs`: how long a normal client waits for an answer. */
  constructor(target: Target, schema: Schema, secrets: Secrets, patienceMs: number) {
    this.#target = target;
    this.#secrets = secrets;
    this.#patienceMs = patienceMs;
    const clientOf = (port: number, name: 'root' | 'stranger'): HonestClient => {
      const origin = { address: '127.0.0.1', tls: target.certificate(name) };
      return new HonestClient(schema, port, origin, patienceMs);
    };
    const ports = target.cluster.proxies.map(({ port }) => port);
    this.root = clientOf(ports[0] ?? 0, 'root');
    this.#clients = ports.map((port) => clientOf(port, 'stranger'));
  }

  /** Creates the users and keys. */
  async prepare(): Promise<void> {
    this.#passwords = await fill(this.root, this.#secrets);
    const directories = this.#target.cluster.nodes.map(({ dataDirectory }) => dataDirectory);
    for (const [at, verifier] of verifiersIn(directories).entries()) {
      this.#secrets.add(`salt or verifier ${at + 1}`, verifier);
    }
    this.#secrets.add('a private key', 'BEGIN PRIVATE KEY');
    this.#protected = await this.#readProtected();
    this.forgetLostLinks();
    await this.check();
  }

  /** `address`: where they connect from. Users show their name in a certificate or with a token. */
  attackers(address: string, byCertificate: boolean): readonly Attacker[] {
    return ([null, 'guest', 'reader'] as const).map((user) => {
      const name = user !== null && byCertificate ? user : 'stranger';
      const token = user === null || byCertificate ? '' : (this.#tokens.get(user) ?? '');
      return { user, token, origin: { address, tls: this.#target.certificate(name) } };
    });
  }

  /** Rejects with a `Violation`. */
  async check(): Promise<void> {
    const problem = await this.#use().then(
      () => null,
      (error: unknown) => error as Error,
    );
    // A dying process closes its connections before its end is reported.
    if (problem instanceof CallFailed) await comesTrue(() => this.#target.death() !== null);
    // These two explain a failed call, so they come first.
    const links = await this.#linkProblem();
    const death = this.#target.death();
    if (death !== null) throw new Violation('process-ended', death);
    if (links !== null) throw new Violation('not-served', links);
    if (problem !== null) throw problem;
  }

  /** Gives an attack the login of a user who may write, and then checks. The attack must delete its keys. Rejects with a `Violation`. */
  async lendLogin(attack: (token: string) => Promise<void>): Promise<void> {
    this.#last = null;
    await attack(this.#tokens.get('app') ?? '');
    await this.check();
  }

  /** Call it after a restart of a node, which breaks its links. */
  forgetLostLinks(): void {
    const { proxies } = this.#target.cluster;
    this.#logs = proxies.map(({ process }) => new LogReader(process.settings.logFile));
    this.#linkLosses = [];
  }

  /** Kills all processes. They must start again, with equal and unchanged state. Rejects with a `Violation`. */
  async checkRestart(snapshotMsMax = 2 * this.#patienceMs): Promise<void> {
    await this.#checkEqualSnapshots(snapshotMsMax);
    await this.#target.restart(this.#target.processes).catch((error: unknown) => {
      throw new Violation('restart', `the cluster does not start again: ${String(error)}`);
    });
    this.forgetLostLinks();
    await this.check();
    await this.#checkEqualSnapshots(snapshotMsMax);
  }

  close(): void {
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
    const isThere = kvs[0]?.value === value.toString('base64');
    if (!isThere || (last !== null && version !== last.version + 1)) {
      throw new Violation('rights', 'a write of the normal client is lost, or its key was changed');
    }
    if (last !== null && revision !== last.revision + 1) {
      throw new Violation('rights', `somebody else wrote after revision ${last.revision}`);
    }
    this.#last = { revision, version };
    return value.toString();
  }

  async #readProtected(): Promise<Record<string, string>> {
    const { root } = this;
    const [keys, auth, cluster, lease, history] = await Promise.all([
      root.call<Range>('KV/Range', ALL_KEYS),
      root.call<{ enabled?: boolean; authRevision: string }>('Auth/AuthStatus', {}),
      root.call<{ members: { ID: string }[] }>('Cluster/MemberList', {}),
      root.call<{ grantedTTL?: string }>('Lease/LeaseTimeToLive', { ID: LEASE }),
      root.call('KV/Range', { key: COUNTER, revision: 1 }).then(
        () => 'complete',
        (error: unknown) => {
          if (error instanceof CallFailed && error.code === status.OUT_OF_RANGE) return 'compacted';
          throw error;
        },
      ),
    ]);
    const pairs = keys.kvs
      .filter(({ key }) => key !== COUNTER.toString('base64'))
      .map((pair) => `${JSON.stringify(atob(pair.key))}@${pair.mod_revision}`);
    return {
      'the keys': pairs.join(),
      'the users and roles': `enabled ${String(auth.enabled)}, revision ${auth.authRevision}`,
      'the members': cluster.members.map(({ ID }) => ID).join(),
      'the lease of root': String(lease.grantedTTL),
      'the history': history,
    };
  }

  async #linkProblem(): Promise<string | null> {
    const countLosses = (): number => {
      const lines = this.#logs.flatMap((log) => log.lines());
      const losses = [...this.#linkLosses, ...lines.filter(({ event }) => event === 'node-lost')];
      this.#linkLosses = losses.filter(({ timeMs }) => timeMs > Date.now() - LINKS_WINDOW_MS);
      return this.#linkLosses.length;
    };
    const known = this.#linkLosses.at(-1);
    if (countLosses() === 0 || this.#linkLosses.at(-1) === known) return null;
    // If a request is the cause, the proxy sends it again while the attacker is connected.
    if (!(await comesTrue(() => countLosses() > 1))) return null;
    const why = String(this.#linkLosses.at(-1)?.fields['message']);
    return `proxies lose their links to nodes again and again: ${why}`;
  }

  /** Each node writes a snapshot from its own state. One that has a new write has everything before it. */
  async #checkEqualSnapshots(msMax: number): Promise<void> {
    const value = await this.#write(this.root);
    const { nodes } = this.#target.cluster;
    const files = await waitForEqualFiles(nodes, [value], msMax);
    if (files.equal === null) throw new Violation('restart', `snapshots differ: ${files.found}`);
  }
}

function comesTrue(holds: () => boolean): Promise<boolean> {
  return until('a consequence shows', holds, CONSEQUENCE_MS_MAX).then(
    () => true,
    () => false,
  );
}
