/** Clients, proxies and nodes connect through a slow relay. The cases mostly wait, so they run at the same time. */
import { join } from 'node:path';
import { ConnectTimeout } from '#core/failure-detector/connect-timeout.js';
import { dialFastStream } from '#runtime/rpc/http2/dial-fast-stream.js';
import { cleanUp, linkTo, listen } from '#runtime/rpc/peer/testing/loopback.js';
import * as sessions from '#runtime/rpc/envelope/testing/loopback.js';
import { dialStream } from '#runtime/rpc/transport/dial-stream.js';
import { cluster, profileIn } from '#runtime/tls/testing/certificates.js';
import { fixedIdentity } from '#runtime/tls/testing/handshake.js';
import { Relevo } from '#services/client/index.js';
import { Relay } from '../../etcd/relay.js';
import { afterTest, temporaryDirectory } from '../fixture.js';

/** The folder with the certificates. */
let directory = '';

type Delays = Partial<Pick<Relay, 'roundTripMs' | 'silenceMs'>>;

async function slowRoute(target: string, delays: Delays): Promise<string> {
  const relay = Object.assign(await Relay.open(target), delays);
  afterTest(() => relay.close());
  return relay.address;
}

async function slowTlsServer(delays: Delays): Promise<string> {
  const identity = fixedIdentity(profileIn(join(directory, 'proxies/p1'), 'server'));
  return slowRoute((await sessions.serve({ identity })).address, delays);
}

async function firstEvent(delays: Delays, firstMs: number, dial: typeof dialStream) {
  const identity = fixedIdentity(profileIn(join(directory, 'clients/me'), 'client'));
  const options = { identity, dial, timeout: new ConnectTimeout(firstMs) };
  const { journal } = sessions.dial(await slowTlsServer(delays), sessions.GREETING, options);
  return (await journal.until((all) => all.length > 0))[0]?.type;
}

async function connects(...servers: Delays[]): Promise<boolean> {
  const endpoints = await Promise.all(servers.map(slowTlsServer));
  const client = await Relevo.connect(endpoints.join(), {
    tls: { directory: join(directory, 'clients/me') },
  });
  const isConnected = endpoints.includes(client.peer?.endpoint ?? '');
  await client.close();
  return isConnected;
}

async function greetPeer(delays: Delays): Promise<string> {
  const { first } = linkTo(await slowRoute((await listen()).address, delays));
  return (await first('connected')).greeting.name;
}

describe('a connection', () => {
  test('is made in spite of a slow network or a late greeting', async () => {
    directory = temporaryDirectory();
    await cluster(directory);
    afterTest(cleanUp);
    afterTest(sessions.closeAll);
    const cases = {
      roundTrips: Promise.all(
        [200, 400, 1_000].map((roundTripMs) => connects({ roundTripMs }, { roundTripMs })),
      ),
      lateProxy: connects({ silenceMs: 5_300 }),
      latePeer: greetPeer({ silenceMs: 2_500 }),
      // The whole handshake takes longer than the timeout, but no step does.
      firstAttempts: Promise.all(
        [dialStream, dialFastStream].map((dial) => firstEvent({ roundTripMs: 1_500 }, 4_400, dial)),
      ),
      longerThanKeepalive: firstEvent({ silenceMs: 8_500 }, 20_000, dialFastStream),
    };
    await Promise.allSettled(Object.values(cases));
    expect(await cases.roundTrips).toEqual([true, true, true]);
    expect(await cases.lateProxy).toBe(true);
    expect(await cases.latePeer).toBe('bob');
    expect(await cases.firstAttempts).toEqual(['connected', 'connected']);
    expect(await cases.longerThanKeepalive).toBe('connected');
  });
});
