/**
 * `npm run proof -- etcd-crowd`: what many watches and leases cost, on Relevo and on a real etcd, through the same API. Ends with exit status 1
 * if an event or a lease is missing, and with 77 if there is no etcd.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { Client, credentials, type ClientDuplexStream } from '@grpc/grpc-js';
import Table from 'cli-table3';
import { Command, InvalidArgumentError } from 'commander';
import { EtcdCluster } from '../../tools/bench/etcd/etcd-cluster.js';
import { usageOf } from '../../tools/bench/process-usage.js';
import { Cluster } from '../../tools/cluster/index.js';
import { REPOSITORY } from '../fault-injection/repository.js';
import { definitionOf } from './connection.js';
import type { WatchResponse } from './watches.js';

/** etcd's clients put about this many watches into one stream. */
const WATCHES_OF_STREAM = 100;
const CALLERS = 100;
const SAMPLES = 200;
const ROOT = join(REPOSITORY, 'results', 'etcd-crowd');
const KIB = 1024;

interface Options {
  readonly watches: number;
  readonly leases: number;
}

interface System {
  readonly name: string;
  readonly address: string;
  readonly processIds: readonly number[];
  stop(): Promise<void>;
}

/** One row of the table for each system. */
interface Costs {
  readonly name: string;
  /** Memory of all processes together, in KiB. */
  readonly watchKib: number;
  readonly leaseKib: number;
  /** From a put to its event while all watches are open, ms. */
  readonly eventMs: number;
  /** From a put to the last event, if all watches are on its key, ms. */
  readonly allMs: number;
  readonly grantsPerSecond: number;
  readonly renewalsPerSecond: number;
}

async function main(options: Options): Promise<number> {
  const version = EtcdCluster.installed();
  if (version === null) {
    console.error('NOT RUN: there is no etcd (Debian: apt-get install etcd-server).');
    return 77;
  }
  const costs = [await measured(startRelevo, options)];
  costs.push(await measured(() => startEtcd(version), options));
  print(costs, options);
  return 0;
}

async function measured(start: () => Promise<System>, options: Options): Promise<Costs> {
  const system = await start();
  try {
    const watches = await measureWatches(system, options.watches);
    const leases = await measureLeases(system, options.leases);
    return { name: system.name, ...watches, ...leases };
  } finally {
    await system.stop();
  }
}

async function startRelevo(): Promise<System> {
  mkdirSync(ROOT, { recursive: true });
  const dataDirectory = mkdtempSync(join(ROOT, 'relevo-'));
  const cluster = await Cluster.start({ dataDirectory, nodes: 3, ports: 'random' });
  return {
    name: 'Relevo',
    address: cluster.endpoints[0] ?? '',
    processIds: [...cluster.nodes, ...cluster.proxies].map((each) => each.process.pid ?? 0),
    stop: async () => {
      await cluster.stopAll();
      rmSync(dataDirectory, { recursive: true, force: true });
    },
  };
}

async function startEtcd(version: string): Promise<System> {
  const cluster = await EtcdCluster.start(ROOT, version);
  const { processIds, addresses } = cluster;
  const address = addresses[0] ?? '';
  return { name: `etcd ${version}`, address, processIds, stop: () => cluster.stop() };
}

/** Half of the watches are on keys of their own, and half on one key. */
async function measureWatches(
  system: System,
  count: number,
): Promise<Pick<Costs, 'watchKib' | 'eventMs' | 'allMs'>> {
  const before = memoryKib(system);
  const crowd = new Crowd(system.address);
  const half = Math.floor(count / 2);
  await crowd.watch(count, (place) => (place < half ? `own/${place}` : 'shared'));
  // Garbage collections come when there is nothing else to do.
  await pause(5_000);
  const watchKib = (memoryKib(system) - before) / count;
  const own: number[] = [];
  for (let sample = 0; sample < SAMPLES; sample += 1) {
    own.push(await crowd.eventsOf(`own/${(sample * 7) % half}`, 1));
  }
  const all: number[] = [];
  for (let sample = 0; sample < 10; sample += 1)
    all.push(await crowd.eventsOf('shared', count - half));
  crowd.close();
  return { watchKib, eventMs: median(own), allMs: median(all) };
}

class Crowd {
  readonly #api: Api;
  readonly #streams: ClientDuplexStream<object, WatchResponse>[] = [];
  #created = 0;
  #events = 0;
  /** Why a watch has ended unexpectedly. */
  #problem: string | null = null;

  constructor(address: string) {
    this.#api = new Api(address);
  }

  /** Resolves when all watches are created. */
  async watch(count: number, keyOf: (place: number) => string): Promise<void> {
    for (let place = 0; place < count; place += 1) {
      if (place % WATCHES_OF_STREAM === 0) this.#streams.push(this.#open());
      this.#streams.at(-1)?.write({ create_request: { key: Buffer.from(keyOf(place)) } });
    }
    while (this.#created < count) {
      this.#fail();
      await pause(10);
    }
  }

  /** Puts the key, and returns the time until the events have arrived, in ms. */
  async eventsOf(key: string, count: number): Promise<number> {
    const wanted = this.#events + count;
    const began = performance.now();
    await this.#api.unary('KV/Put', { key: Buffer.from(key) });
    while (this.#events < wanted) {
      this.#fail();
      await new Promise((resolve) => setImmediate(resolve));
    }
    const took = performance.now() - began;
    if (this.#events > wanted) throw new Error(`${this.#events - wanted} events too many`);
    return took;
  }

  close(): void {
    for (const stream of this.#streams) {
      stream.on('error', () => undefined);
      stream.cancel();
    }
    this.#api.close();
  }

  #fail(): void {
    if (this.#problem !== null) throw new Error(`a watch has ended: ${this.#problem}`);
  }

  #open(): ClientDuplexStream<object, WatchResponse> {
    const stream = this.#api.stream<WatchResponse>('Watch/Watch');
    stream.on('data', ({ created, canceled, events = [], ...rest }: WatchResponse) => {
      if (canceled === true) this.#problem = rest.cancel_reason ?? '';
      else if (created === true) this.#created += 1;
      this.#events += events.length;
    });
    return stream;
  }
}

/** etcd's API, with ids as texts. */
class Api extends Client {
  constructor(address: string) {
    super(address, credentials.createInsecure());
  }

  unary<Response>(path: string, request: object): Promise<Response> {
    const definition = definitionOf(path);
    const decode = definition.responseDeserialize as (bytes: Buffer) => Response;
    return new Promise((resolve, reject) => {
      this.makeUnaryRequest(
        definition.path,
        definition.requestSerialize,
        decode,
        request,
        (error, response) => {
          if (response === undefined) reject(error ?? new Error('no answer'));
          else resolve(response);
        },
      );
    });
  }

  stream<Response>(path: string): ClientDuplexStream<object, Response> {
    const { path: wire, requestSerialize, responseDeserialize } = definitionOf(path);
    const decode = responseDeserialize as (bytes: Buffer) => Response;
    return this.makeBidiStreamRequest(wire, requestSerialize, decode);
  }
}

async function measureLeases(
  system: System,
  count: number,
): Promise<Pick<Costs, 'leaseKib' | 'grantsPerSecond' | 'renewalsPerSecond'>> {
  const api = new Api(system.address);
  const before = memoryKib(system);
  const ids: string[] = [];
  const grantMs = await timed(count, async () => {
    const { ID } = await api.unary<{ ID: string }>('Lease/LeaseGrant', { TTL: 3_600 });
    ids.push(ID);
  });
  await pause(5_000);
  const leaseKib = (memoryKib(system) - before) / count;
  const { leases } = await api.unary<{ leases: unknown[] }>('Lease/LeaseLeases', {});
  if (leases.length !== count) throw new Error(`${leases.length} of ${count} leases are there`);
  const stream = api.stream<{ TTL: string }>('Lease/LeaseKeepAlive');
  let renewed = 0;
  stream.on('data', ({ TTL }: { TTL: string }) => {
    if (Number(TTL) > 0) renewed += 1;
  });
  const began = performance.now();
  for (const ID of ids)
    if (!stream.write({ ID })) await new Promise((go) => stream.once('drain', go));
  while (renewed < count) await pause(5);
  const renewMs = performance.now() - began;
  stream.on('error', () => undefined);
  stream.cancel();
  api.close();
  return {
    leaseKib,
    grantsPerSecond: (count / grantMs) * 1_000,
    renewalsPerSecond: (count / renewMs) * 1_000,
  };
}

/** Runs the work so often, by several callers at the same time. Returns how long it took, in ms. */
async function timed(times: number, work: () => Promise<void>): Promise<number> {
  const began = performance.now();
  let left = times;
  const caller = async (): Promise<void> => {
    while (left > 0) {
      left -= 1;
      await work();
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
  return performance.now() - began;
}

function memoryKib({ processIds }: System): number {
  return processIds.reduce((sum, id) => sum + (usageOf(id)?.memoryMiB ?? 0) * KIB, 0);
}

function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)] ?? NaN;
}

function print(costs: readonly Costs[], { watches, leases }: Options): void {
  const rows: readonly [string, (each: Costs) => string][] = [
    [`memory of one of ${watches} watches`, ({ watchKib }) => `${watchKib.toFixed(1)} KiB`],
    ['put to its event', ({ eventMs }) => `${eventMs.toFixed(1)} ms`],
    [`put to ${watches - Math.floor(watches / 2)} events`, ({ allMs }) => `${allMs.toFixed(0)} ms`],
    [`memory of one of ${leases} leases`, ({ leaseKib }) => `${leaseKib.toFixed(1)} KiB`],
    ['leases granted', ({ grantsPerSecond }) => `${Math.round(grantsPerSecond)}/s`],
    ['leases renewed', ({ renewalsPerSecond }) => `${Math.round(renewalsPerSecond)}/s`],
  ];
  const table = new Table({
    head: ['', ...costs.map(({ name }) => name)],
    style: { head: [], border: [] },
  });
  for (const [label, cell] of rows) table.push([label, ...costs.map(cell)]);
  console.log(table.toString());
}

function whole(text: string): number {
  if (/^[1-9]\d{1,8}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Give a whole number from 10 on.');
}

const program = new Command('etcd-crowd')
  .description('What many watches and leases cost, on Relevo and on a real etcd.')
  .option('--watches <count>', 'how many watches are open', whole, 10_000)
  .option('--leases <count>', 'how many leases there are', whole, 100_000);
program.parse();
process.on('SIGTERM', () => process.exit(143));
process.on('SIGINT', () => process.exit(130));
process.exitCode = await main(program.opts());
