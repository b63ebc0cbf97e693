/** The `CliEnvironment` for tests: a node in memory, and outputs that the test can read. */
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { Relevo, type MemberChange, type Transfer } from '#library/index.js';
import { runCli, type Terminal } from '../run-cli.js';
import type { Failover } from '#proto/generated/relevo/v1/status.js';
import { evaluateHealth, type ReportedNode } from '#runtime/rpc/admin/admin.js';
import type {
  HashKeysRequest,
  HashKeysResponse,
  MemberList,
} from '#proto/generated/relevo/v1/admin.js';
import type { ExitCode } from '../exit-code.js';
import { StatusUnavailable } from '../cluster/status-client.js';
import type { Output, CliEnvironment } from '../environment.js';
import { MemoryNode } from './memory-node.js';

export interface Ran {
  readonly exit: ExitCode;
  readonly out: string;
  readonly bytes: Uint8Array;
  readonly err: string;
}

/** What a proxy knows about the nodes. Their health is determined in the same way as in a proxy. */
export interface HeardCluster {
  readonly clusterId: string;
  readonly servedBy: string;
  readonly queued: number;
  readonly nodes: readonly ReportedNode[];
  readonly lastFailover?: Failover;
}

export class TestWorld implements CliEnvironment {
  readonly node = new MemoryNode();
  readonly command = 'relevo';
  readonly version = 'relevo 0.0.0';
  environment: Record<string, string> = {};
  /** This folder has no `.env`. */
  directory = '/nowhere';
  userDirectory = '/nowhere';
  readonly planDirectory = join(tmpdir(), `relevo-plans-${randomUUID()}`);
  input: Uint8Array = new Uint8Array(0);
  isTerminal = false;
  ask: CliEnvironment['ask'];
  askSecret: CliEnvironment['askSecret'];
  columns = 80;
  cluster: HeardCluster | null = null;
  /** The result of a leadership transfer to the node with this id. */
  transfer: (to: number, from?: number) => Promise<Transfer> = () =>
    Promise.reject(new Error('this world hands nothing over'));
  members: () => Promise<MemberList> = () =>
    Promise.reject(new StatusUnavailable('this world has no members'));
  committedMembers: () => Promise<MemberList> = () => this.members();
  changeMember: (change: MemberChange) => Promise<number> = () =>
    Promise.reject(new Error('this world has no members'));
  hashKeys: (request: HashKeysRequest) => Promise<HashKeysResponse> = () =>
    Promise.reject(new Error('this world has no nodes'));
  readonly dialled: string[] = [];
  readonly #clients: Promise<Relevo>[] = [];
  #out: Buffer[] = [];
  #err: Buffer[] = [];

  readonly stdout = this.#output(() => this.#out);
  readonly stderr = this.#output(() => this.#err);

  openInput(): AsyncIterable<Uint8Array> {
    return Readable.from([this.input]);
  }

  connect: CliEnvironment['connect'] = (endpoints, options) => {
    this.dialled.push(endpoints.join(','));
    const client = Relevo.over(this.node, endpoints, options).then((relevo) => {
      relevo.cluster.transfer = (to, _options, from) => this.transfer(to, from);
      relevo.cluster.changeMember = (change) => this.changeMember(change);
      relevo.cluster.members = () => this.committedMembers();
      return relevo;
    });
    this.#clients.push(client);
    return client;
  };

  openStatus: CliEnvironment['openStatus'] = () => ({
    read: () =>
      this.cluster === null
        ? Promise.reject(new Error('this world has no cluster'))
        : Promise.resolve({
            ...this.cluster,
            ...evaluateHealth(this.cluster.nodes),
            clockMs: Date.now(),
          }),
    members: () => this.members(),
    hashKeys: (request) => this.hashKeys(request),
    close: () => undefined,
  });

  now(): number {
    return performance.now();
  }

  /** Runs `relevo` with these arguments, and returns its output. */
  async run(...words: string[]): Promise<Ran> {
    return this.runUntil(new AbortController().signal, ...words);
  }

  async runUntil(signal: AbortSignal, ...words: string[]): Promise<Ran> {
    return this.catching(() => runCli(words, this, NO_TERMINAL, signal));
  }

  /** Returns the output that is written during `work`. */
  async catching(work: () => Promise<ExitCode>): Promise<Ran> {
    this.#out = [];
    this.#err = [];
    const exit = await work();
    const bytes = new Uint8Array(Buffer.concat(this.#out));
    return { exit, bytes, out: text(this.#out), err: text(this.#err) };
  }

  /** Closes what the commands leave open on purpose: the sessions of writes with an unknown outcome. */
  async close(): Promise<void> {
    rmSync(this.planDirectory, { recursive: true, force: true });
    const clients = await Promise.allSettled(this.#clients);
    for (const client of clients) if (client.status === 'fulfilled') await client.value.close(0);
  }

  #output(chunks: () => Buffer[]): Output {
    const isTerminal = (): boolean => this.isTerminal;
    const columns = (): number => this.columns;
    return {
      write: (data) => {
        chunks().push(Buffer.from(data as string));
      },
      get isTerminal() {
        return isTerminal();
      },
      get columns() {
        return columns();
      },
    };
  }
}

const NO_TERMINAL: Terminal = {
  input: process.stdin,
  output: process.stdout,
  isInteractive: false,
  historyFile: '/nowhere/history',
};

function text(chunks: readonly Buffer[]): string {
  return Buffer.concat(chunks).toString('utf8');
}
