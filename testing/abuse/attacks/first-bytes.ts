/** Connections that begin wrongly, slowly or not at all. */
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { PREFACE } from '../wire/frames.js';
import { ConnectionGroup } from '../wire/connection-group.js';
import { finding, GRPC_FACES, type Attack } from './attack.js';

/** The server gives a new connection 5 s. The rest is a margin for a slow machine. */
const CUT_MS_MAX = 8_000;
/** The server waits 10 s for the first call. */
const CALL_MS_MAX = 14_000;
const EACH = 20;
const MANY = 200;
const SLOW_BYTE_MS = 250;

/** The first bytes of a ClientHello: a handshake record with the version TLS 1.0, as all clients send it. */
const TLS_HELLO = Buffer.concat([
  Buffer.from([0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3]),
  randomBytes(500),
]);
const TLS_ALERT_RECORD = 0x15;

const halfOpen: Attack = {
  name: 'half-open',
  against: GRPC_FACES,
  async play(target) {
    const silent = await ConnectionGroup.of(target, EACH, () => undefined, { acknowledges: false });
    const prefaceOnly = await ConnectionGroup.of(target, EACH, (one) => one.send(PREFACE), {
      acknowledges: false,
    });
    const callless = await ConnectionGroup.of(target, EACH, (one) => one.greet());
    const silentCut = await silent.allClosed(CUT_MS_MAX);
    const prefaceCut = await prefaceOnly.allClosed(CUT_MS_MAX);
    const calllessCut = await callless.allClosed(CALL_MS_MAX);
    for (const group of [silent, prefaceOnly, callless]) group.resetAll();
    const told = [silent.told[0], prefaceOnly.told[0], callless.told[0]];
    return finding(`3 x ${EACH} connections`, told.join(' | '), {
      'a silent connection stays open': !silentCut,
      'a preface without SETTINGS stays': !prefaceCut,
      'a connection without a call stays open': !calllessCut,
      'a closed connection got no reason': told.some((text) => text === undefined),
    });
  },
};

const slowBytes: Attack = {
  name: 'a-byte-at-a-time',
  against: GRPC_FACES,
  async play(target) {
    const group = await ConnectionGroup.of(target, EACH, (one) => {
      void (async () => {
        for (let at = 0; at < PREFACE.length && !one.isClosed; at += 1) {
          one.send(PREFACE.subarray(at, at + 1));
          await pause(SLOW_BYTE_MS);
        }
      })();
    });
    const cut = await group.allClosed(CUT_MS_MAX);
    group.resetAll();
    return finding(`${EACH} prefaces, a byte each ${SLOW_BYTE_MS} ms`, group.told[0], {
      'a slow preface has no time limit': !cut,
      'a closed connection got no reason': group.told.length < EACH,
    });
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
  slowBytes,
  foreign('garbage', garbageBytes, (group) => group.told[0]),
  foreign(
    'tls-hello',
    () => TLS_HELLO,
    (group) =>
      group.text.charCodeAt(0) === TLS_ALERT_RECORD ? 'a TLS alert, protocol_version' : undefined,
  ),
  foreign(
    'http-1',
    () => Buffer.from('GET / HTTP/1.1\r\nhost: here\r\n\r\n'),
    (group) => group.told[0],
  ),
];
