/**
 * The user's own program: `writer.js ADDRESSES CERTIFICATES`. It writes and reads app/0, app/1 and so on,
 * and retries nothing. At SIGTERM it prints the number of keys. A failed call ends it with that error instead.
 */
import assert from 'node:assert/strict';
import process from 'node:process';
import { setTimeout as pause } from 'node:timers/promises';
import { Relevo } from '#library/package/index.js';

const PAUSE_MS = 500;

const [, , addresses = '', directory = ''] = process.argv;
const stop = new AbortController();
process.on('SIGTERM', () => {
  stop.abort();
});
const relevo = await Relevo.connect(addresses.split(','), { tls: { directory } });
let count = 0;
for (; !stop.signal.aborted; count++) {
  await relevo.put(`app/${count}`, count);
  assert.equal((await relevo.get(`app/${count}`))?.text, String(count));
  await pause(PAUSE_MS);
}
await relevo.close();
console.log(`${count} keys`);
