/** A proxy in front of an etcd whose logins take long, as with a high bcrypt cost or on a busy host. */
import { once } from 'node:events';
import { connect, createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { METHODS } from '#core/api/methods.js';
import { needsEtcd, ownEtcd, proxyBefore, ROOT } from '../end-to-end/etcd-fixture.js';
import { afterTest } from '../end-to-end/fixture.js';
import { Connection } from './connection.js';

/** This is longer than the timeout of a poll, and than the time after which writes count as stalled. */
const LOGIN_MS = 2_500;
const CLIENT = { name: 'client', password: 'secret' };

/**
 * Passes all calls on to a member, and each login late, after adding it to `logins`.
 * A real bcrypt cost would keep the processor busy.
 */
async function delayLogins(member: string, logins: string[]): Promise<string> {
  const onward = connect(`http://${member}`).on('error', () => undefined);
  const server = createServer().on('stream', (stream, headers) => {
    const isLogin = headers[':path'] === METHODS.Authenticate.path;
    const call = onward.request(headers).on('error', () => stream.destroy());
    stream.on('error', () => call.destroy());
    if (isLogin) {
      const chunks: Buffer[] = [];
      stream.on('data', (chunk: Buffer) => chunks.push(chunk));
      stream.on('end', () => {
        logins.push(chunks.join(''));
        setTimeout(() => call.end(Buffer.concat(chunks)), LOGIN_MS);
      });
    } else stream.pipe(call);
    let trailers = {};
    call.on('trailers', (received: object) => (trailers = received));
    call.on('response', (response) => {
      if (stream.destroyed) return;
      const endStream = 'grpc-status' in response;
      stream.respond(response, { endStream, waitForTrailers: !endStream });
      if (!endStream) call.pipe(stream).on('wantTrailers', () => stream.sendTrailers(trailers));
    });
  });
  afterTest(() => onward.destroy());
  afterTest(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe('slow logins', () =>
  needsEtcd('in front of etcd', () => {
    test('the proxy and its clients log in, and no login is repeated', async () => {
      const etcd = await ownEtcd();
      const direct = await Connection.open(etcd.addresses[0] ?? '');
      afterTest(() => direct.close());
      for (const user of [ROOT, CLIENT]) {
        await direct.call('UserAdd', { ...user, options: {} });
        await direct.call('UserGrantRole', { user: user.name, role: 'root' });
      }
      await direct.call('AuthEnable', {});
      const logins: string[] = [];
      const relays = etcd.addresses.map((member) => delayLogins(member, logins));
      const { endpoint } = await proxyBefore({ addresses: await Promise.all(relays) });
      const client = await Connection.open(endpoint);
      afterTest(() => client.close());

      const { token } = (await client.call('Authenticate', CLIENT)) as { token: string };
      await client.call('Put', { key: Buffer.from('k') }, token);
      const countOf = ({ name }: typeof ROOT) => logins.filter((one) => one.includes(name)).length;
      expect(countOf(CLIENT)).toBe(1);
      // The proxy logs in at most once at each member.
      expect(countOf(ROOT)).toBeLessThanOrEqual(etcd.addresses.length);
    });
  }));
