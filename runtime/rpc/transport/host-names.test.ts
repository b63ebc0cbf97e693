/** A name server that answers, refuses or falls silent, as this process sees it. */
import { once } from 'node:events';
import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import { Client } from '@grpc/grpc-js';
import { HostNames, type HostNamesOptions } from './host-names.js';
import { openClient } from './open-client.js';

/** What the name server does with the next lookups. */
interface NameServer {
  answer: 'silent' | Error | readonly string[];
  lookups: number;
}

function names(options: HostNamesOptions = {}): { server: NameServer; names: HostNames } {
  const server: NameServer = { answer: ['10.0.0.1'], lookups: 0 };
  const lookup = (): Promise<readonly string[]> => {
    server.lookups += 1;
    const { answer } = server;
    if (answer === 'silent') return new Promise(() => undefined);
    return answer instanceof Error ? Promise.reject(answer) : Promise.resolve(answer);
  };
  return { server, names: new HostNames({ lookup, lookupTimeoutMs: 20, ...options }) };
}

test('a silent name server is asked once, and the last address goes on being dialled', async () => {
  const told: unknown[] = [];
  const { server, names: known } = names({ stale: (...what) => told.push(what) });
  expect(await known.addressesOf('ada')).toEqual(['10.0.0.1']);
  server.answer = 'silent';
  for (let dial = 0; dial < 10; dial += 1) {
    expect(await known.addressesOf('ada')).toEqual(['10.0.0.1']);
  }
  expect(server.lookups).toBe(2);
  expect(told).toEqual([['ada', ['10.0.0.1'], 'the name server does not answer']]);
});

test('the address that answered is dialled before others that only resolved', async () => {
  const { server, names: known } = names();
  server.answer = ['10.0.0.1', '10.0.0.2'];
  await known.addressesOf('ada');
  known.reached('ada', '10.0.0.2');
  server.answer = new Error('EAI_AGAIN');
  expect(await known.addressesOf('ada')).toEqual(['10.0.0.2', '10.0.0.1']);
});

test('a name that moved is dialled where it is now', async () => {
  const { server, names: known } = names({ remembered: { ada: '10.0.0.1' } });
  server.answer = ['10.0.0.9'];
  expect(await known.addressesOf('ada')).toEqual(['10.0.0.9']);
});

test('what was reached is remembered by the next process', async () => {
  const kept: Readonly<Record<string, string>>[] = [];
  const first = names({ changed: (all) => kept.push(all) });
  first.names.reached('ada', '10.0.0.1');
  first.names.reached('ada', '10.0.0.1');
  first.names.reached('127.0.0.1', '127.0.0.1');
  expect(kept).toEqual([{ ada: '10.0.0.1' }]);
  const next = names({ remembered: { ...kept[0], bob: 'no address' } });
  next.server.answer = 'silent';
  expect(await next.names.addressesOf('ada')).toEqual(['10.0.0.1']);
  next.server.answer = new Error('EAI_AGAIN');
  await expect(next.names.addressesOf('bob')).rejects.toThrow('EAI_AGAIN');
});

test('an address is no name: nobody is asked', async () => {
  const { server, names: known } = names();
  expect(await known.addressesOf('::1')).toEqual(['::1']);
  expect(server.lookups).toBe(0);
});

test('a name that was missing is looked up again, also by a channel that stays open', async () => {
  const listener = createServer().listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const { port } = listener.address() as AddressInfo;
  const answers = [[], ['127.0.0.1']];
  const late = new HostNames({ lookup: () => Promise.resolve(answers.shift() ?? ['127.0.0.1']) });
  const client = openClient(Client, `ada.test:${port}`, null, late);
  try {
    await promisify(client.waitForReady.bind(client))(Date.now() + 10_000);
    expect(answers).toEqual([]);
  } finally {
    client.close();
    listener.close();
  }
});
