/**
 * A program that connects once, and runs as long as its cluster. For each line of its input, it increments a counter,
 * and prints the value when its mirror and its watch have that value. Any error ends it.
 */
import assert from 'node:assert/strict';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { Relevo } from '#library/index.js';
import { until } from '#tools/cluster/until.js';
import { DAY_SECONDS } from './clocks.js';

const COUNTER = 'settings/counter';
/** Even the time between two keep-alives is too long for one timer. */
const LOCK_TTL_SECONDS = 300 * DAY_SECONDS;

const { RELEVO_ENDPOINTS = '', RELEVO_USER = '', TLS_DIR = '' } = process.env;
const [name = '', password = ''] = RELEVO_USER.split(':');
const options = { tls: { directory: TLS_DIR }, user: { name, password } };
const writer = await Relevo.connect(RELEVO_ENDPOINTS, options);
// This client makes no calls, so only its watches can renew its login.
const reader = await Relevo.connect(RELEVO_ENDPOINTS, options);
const mirror = await reader.mirror('settings/');
const lock = await writer.lock('locks/counter', { ttl: LOCK_TTL_SECONDS });
let watched = 0;
await Promise.all([watch(), count()]);

async function watch(): Promise<void> {
  for await (const { changes } of reader.watch(COUNTER, { from: mirror.revision }))
    for (const change of changes)
      assert.equal('pair' in change && Number(change.pair.text), ++watched);
}

async function count(): Promise<void> {
  for await (const line of createInterface({ input: process.stdin })) {
    const value = await writer.increment(COUNTER, 1, { lock });
    await until('the mirror has the value', () => mirror.get('counter') === String(value));
    await until('the watch has the value', () => watched === value);
    console.log(`${line}: ${value}`);
  }
}
