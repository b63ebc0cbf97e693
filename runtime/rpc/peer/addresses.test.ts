/** Links to a peer that may answer at several addresses. */
import { PeerLink } from './index.js';
import { Journal } from '../transport/testing/journal.js';
import {
  cleanUp,
  cleanups,
  greetingOf,
  message,
  linkTo,
  listen,
  messagesIn,
} from './testing/loopback.js';

afterEach(cleanUp);

/** An address where nothing listens. */
async function deadAddress(): Promise<string> {
  const { server, address } = await listen();
  server.forceShutdown();
  return address;
}

test('a peer is found at the one that works, wherever that is in the list', async () => {
  const [one, other, { address }] = await Promise.all([deadAddress(), deadAddress(), listen()]);
  for (const addresses of [
    [address, one, other],
    [one, address, other],
    [one, other, address],
  ]) {
    const { first } = linkTo(addresses);
    expect((await first('connected')).greeting.name).toBe('bob');
  }
});

test('a peer is found at the next one if another node answers at the first', async () => {
  const [stranger, { address }] = await Promise.all([listen({ nodeId: 3 }), listen()]);
  const { first, journal } = linkTo([stranger.address, address], {}, { refusedWaitMs: 10 });
  expect((await first('connected')).greeting.nodeId).toBe(2);
  expect(journal.entries.map(({ type }) => type)).toEqual(['refused', 'connected']);
});

test('a peer that has moved is found again', async () => {
  const old = await listen();
  const addresses = [old.address];
  const journal = new Journal<string>();
  const link = new PeerLink(
    () => addresses,
    () => greetingOf(1, 2),
    {
      connected: ({ incarnation }) => journal.add(incarnation),
      lost: () => journal.add('lost'),
      refused: () => journal.add('refused'),
    },
  );
  cleanups.push(() => link.close());
  await journal.until((all) => all.length === 1);
  old.server.forceShutdown();
  addresses.unshift((await listen({ incarnation: 'moved' })).address);
  const all = await journal.until((entries) => entries.length === 3);
  expect(all).toEqual(['start-2', 'lost', 'moved']);
});

test('hurry() ends the wait for the next attempt, and changes nothing while connected', async () => {
  const { address, journal: served } = await listen();
  const addresses: string[] = [];
  const journal = new Journal<string>();
  const events = {
    connected: () => journal.add('connected'),
    lost: () => journal.add('lost'),
    refused: () => journal.add('refused'),
  };
  const hour = 3_600_000;
  const link = new PeerLink(
    () => addresses,
    () => greetingOf(1, 2),
    events,
    { backoffMinMs: hour, backoffMaxMs: hour },
  );
  cleanups.push(() => link.close());
  expect(link.connected).toBe(false);
  addresses.push(address);
  link.reconnectNow();
  await journal.until((all) => all.length === 1);
  link.reconnectNow();
  link.send(message(1));
  await served.until((all) => messagesIn(all).length === 1);
  expect(journal.entries).toEqual(['connected']);
  link.close();
  link.reconnectNow();
  expect(link.connected).toBe(false);
});
