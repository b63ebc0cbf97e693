/** Connections that begin wrongly, slowly or not at all. */
import { randomBytes } from 'node:crypto';
import { PREFACE } from '../wire/frames.js';
import { ConnectionGroup } from '../wire/connection-group.js';
import { finding, GRPC_FACES, OVERFULL, type Attack } from './attack.js';

/** A margin for a slow machine. */
const CUT_MS_MAX = 8_000;
const EACH = 20;
const MANY = 200;

/** The first bytes of a ClientHello: a handshake record with the version TLS 1.0, as all clients send it. */
const TLS_HELLO = Buffer.concat([
  Buffer.from([0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3]),
  randomBytes(500),
]);
const TLS_ALERT_RECORD = 0x15;

/** They may stay while the port has room. Then they must make room for newer connections. */
const halfOpen: Attack = {
  name: 'half-open',
  against: GRPC_FACES,
  async play(target, face) {
    const groupOf = (bytes: Buffer) =>
      ConnectionGroup.of(target, EACH, (one) => one.send(bytes), { acknowledges: false });
    const silent = await groupOf(Buffer.alloc(0));
    const slow = await groupOf(PREFACE.subarray(0, 10));
    const prefaceOnly = await groupOf(PREFACE);
    const callless = await ConnectionGroup.of(target, EACH, (one) => one.greet());
    const newer = await ConnectionGroup.of(target, OVERFULL[face], () => undefined);
    const flaws = {
      'a silent connection keeps its place': !(await silent.allClosed(CUT_MS_MAX)),
      'half a preface keeps its place': !(await slow.allClosed(CUT_MS_MAX)),
      'a preface without SETTINGS keeps its place': !(await prefaceOnly.allClosed(CUT_MS_MAX)),
      'a connection without a call keeps its place': !(await callless.allClosed(CUT_MS_MAX)),
      'a connection in HTTP/2 got no reason': callless.told.length < EACH,
    };
    for (const group of [silent, slow, prefaceOnly, callless, newer]) group.resetAll();
    return finding(`4 x ${EACH} connections, then ${newer.size} more`, callless.told[0], flaws);
  },
};

/** The server answers each at once, in the protocol that the client used. */
function foreign(
  name: string,
  bytes: () => Buffer,
  answered: (group: ConnectionGroup) => string | undefined,
): Attack {
  return {
    name,
    against: GRPC_FACES,
    async play(target) {
      const group = await ConnectionGroup.of(target, MANY, (one) => one.send(bytes()), {
        acknowledges: false,
        everyMs: 2,
      });
      const cut = await group.allClosed(CUT_MS_MAX);
      const told = answered(group);
      group.resetAll();
      return finding(`${MANY} connections`, told, {
        'a connection stays': !cut,
        'no connection got a reason': told === undefined,
      });
    },
  };
}

/** Any bytes that do not begin like one of the three protocols. */
function garbageBytes(): Buffer {
  const bytes = randomBytes(1_000);
  bytes[0] = 0xff;
  return bytes;
}

export const FIRST_BYTES: readonly Attack[] = [
  halfOpen,
  foreign('garbage', garbageBytes, (group) => group.told[0]),
  foreign(
    'tls-hello',
    () => TLS_HELLO,
    (group) =>
      group.text.charCodeAt(0) === TLS_ALERT_RECORD ? 'a TLS alert, protocol_version' : undefined,
  ),
  // The proxy serves HTTP/1.1 on this port, and may keep such a connection.
  {
    ...foreign(
      'http-1',
      () => Buffer.from('GET / HTTP/1.1\r\nhost: here\r\n\r\n'),
      (group) => group.told[0],
    ),
    against: GRPC_FACES.filter((face) => face !== 'proxy'),
  },
];
