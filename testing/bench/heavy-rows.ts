/** The rows with faults, much data or mixed loads. They never share their clusters. */
import type { Row } from './row.js';

const KIB = 1024;
const SMALL = { keys: 10_000, valueBytes: 100 };
const HOT_KEY = { keys: 1, valueBytes: 6, callers: 50 };
const OBJECTS = { keys: 10_000, valueBytes: 2 * KIB };
const LARGE = { keys: 1_000, valueBytes: 64 * KIB };
const LEASES = { keys: 100_000, valueBytes: 0 };
/** A light load with few keys to prepare, because the failure detector waits longer after an overload. */
const STEADY_PUTS = { kind: 'put', keys: 10, valueBytes: 100, intervalMs: 5, timeoutMs: 3_000 };

export const HEAVY_ROWS: readonly Row[] = [
  {
    name: 'kill',
    title: 'kill -9 of the leader, at 200 puts a second',
    load: STEADY_PUTS,
    scenario: 'kill',
  },
  {
    name: 'freeze',
    title: 'the leader is frozen, at 200 puts a second',
    load: STEADY_PUTS,
    scenario: 'freeze',
  },
  {
    name: 'freeze-get',
    title: 'the leader is frozen, at 200 gets a second',
    load: { ...STEADY_PUTS, kind: 'get' },
    scenario: 'freeze',
  },
  {
    name: 'replay',
    title: 'the leader ends while a follower replays 80,000 transactions, 1 caller',
    load: { kind: 'put', ...SMALL, keys: 5_000, callers: 1 },
    scenario: 'replay',
  },
  {
    name: 'rollout',
    title: 'three replicas take a new setting in turn, under requests',
    load: { kind: 'put', keys: 1, valueBytes: 1, callers: 1 },
    scenario: 'rollout',
  },
  {
    name: 'mostly-get1',
    title: '95 % gets and 5 % puts, 1 caller',
    load: { kind: 'get95', ...SMALL, callers: 1 },
  },
  {
    name: 'mostly-get',
    title: '95 % gets and 5 % puts, 100 callers',
    load: { kind: 'get95', ...SMALL, callers: 100 },
  },
  {
    name: 'half-get1',
    title: 'half gets and half puts, 1 caller',
    load: { kind: 'get50', ...SMALL, callers: 1 },
  },
  {
    name: 'half-get',
    title: 'half gets and half puts, 100 callers',
    load: { kind: 'get50', ...SMALL, callers: 100 },
  },
  {
    name: 'stm',
    title: 'STM that reads and writes two of 100 keys, 8 callers',
    load: { kind: 'stm', ...SMALL, keys: 100, callers: 8 },
  },
  {
    name: 'library-get1',
    title: 'get of 100 bytes from a Node program, 1 caller',
    load: { kind: 'get', ...SMALL, callers: 1 },
    isNodeProgram: true,
  },
  {
    name: 'library-put100',
    title: 'put of 100 bytes from a Node program, 100 callers',
    load: { kind: 'put', ...SMALL, callers: 100 },
    isNodeProgram: true,
  },
  {
    name: 'library-ttl100',
    title: 'put of 100 bytes with a time to live from a Node program, 100 callers',
    load: { kind: 'ttl', ...SMALL, callers: 100 },
    isNodeProgram: true,
  },
  {
    name: 'library-hot',
    title: 'put of one key from a Node program, 50 callers',
    load: { kind: 'put', ...HOT_KEY },
    isNodeProgram: true,
  },
  {
    name: 'library-hot-counter',
    title: 'increment of one key from a Node program, 50 callers',
    load: { kind: 'increment', ...HOT_KEY },
    isNodeProgram: true,
  },
  {
    name: 'library-hot50',
    title: 'put of one key from 50 clients in Node',
    load: { kind: 'put', ...HOT_KEY, clients: 50 },
    isNodeProgram: true,
  },
  {
    name: 'library-counter50',
    title: 'increment of one key from 50 clients in Node',
    load: { kind: 'increment', ...HOT_KEY, clients: 50 },
    isNodeProgram: true,
  },
  {
    name: 'guarded',
    title: 'guarded put of 4 KiB with a watch, 50 callers',
    load: { kind: 'guarded', keys: 1_000, valueBytes: 4 * KIB, callers: 50 },
  },
  {
    name: 'watches',
    title: 'open 10,000 watches on a new stream',
    load: { kind: 'watches', ...SMALL, callers: 1 },
  },
  {
    name: 'events',
    title: 'put, and wait for 5,000 events',
    load: { kind: 'events', ...SMALL, keys: 5_000, callers: 1 },
  },
  {
    name: 'fan-out',
    title: 'put of 1 kB, and wait for 5,000 events at 20 clients',
    load: { kind: 'events', keys: 5_000, valueBytes: 1_000, callers: 1, clients: 20 },
  },
  {
    name: 'idle',
    title: 'one put a second, 1 s / time of a put',
    load: { kind: 'put', ...SMALL, keys: 1, intervalMs: 1_000, timeoutMs: 30_000 },
    seconds: 10,
  },
  {
    name: 'restart',
    title: 'restart of all nodes with 250,000 values of 2 KiB',
    load: { kind: 'get', ...OBJECTS, keys: 250_000, callers: 1 },
    scenario: 'restart',
  },
  {
    name: 'put-large',
    title: 'put of 64 KiB, 100 callers',
    load: { kind: 'put', ...LARGE, callers: 100 },
  },
  {
    name: 'get-large',
    title: 'get of 64 KiB, 100 callers',
    load: { kind: 'get', ...LARGE, callers: 100 },
  },
  {
    name: 'list',
    title: 'list 10,000 values of 2 KiB',
    load: { kind: 'list', ...OBJECTS, callers: 1 },
  },
  {
    name: 'pages',
    title: 'list 10,000 values of 2 KiB in pages of 500',
    load: { kind: 'pages', ...OBJECTS, callers: 1 },
  },
  {
    name: 'stream',
    title: 'RangeStream of 120 MB',
    load: { kind: 'stream', keys: 12_000, valueBytes: 10_000, callers: 1 },
  },
  {
    name: 'renew-many',
    title: '1,000 keep-alives on a stream, 100,000 leases',
    load: { kind: 'renew', ...LEASES, callers: 3 },
  },
  {
    name: 'renew-once-many',
    title: 'keep-alive on a new stream, 100,000 leases',
    load: { kind: 'renewOnce', ...LEASES, callers: 100 },
  },
  {
    name: 'kubernetes',
    title: 'a mix like Kubernetes, beside paged lists',
    load: { kind: 'kubernetes', ...OBJECTS, callers: 50 },
  },
  {
    name: 'beside-list',
    title: 'get, beside lists of 500 MiB',
    load: { kind: 'besideList', ...LARGE, keys: 8_000, callers: 1 },
  },
];
