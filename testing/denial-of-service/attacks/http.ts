/** Attacks on the HTTP port for health and metrics. */
import { setTimeout as pause } from 'node:timers/promises';
import { ConnectionGroup } from '../wire/connection-group.js';
import { finding, OVERFULL, type Attack } from './attack.js';

const EACH = 20;
/** A margin for a slow machine. */
const CUT_MS_MAX = 8_000;
const UNREAD_MS_MAX = 13_000;
/** Shorter than the timeout of a pending answer. */
const READ_ON_MS = 1_000;

/** They may stay while the port has room. Then they must make room for newer connections. */
const halfRequests: Attack = {
  name: 'http-half-requests',
  against: ['http'],
  async play(target) {
    const groupOf = (text: string) =>
      ConnectionGroup.of(target, EACH, (one) => one.send(Buffer.from(text)));
    const silent = await groupOf('');
    const slow = await groupOf('GET /metrics HTTP/1.1\r\nhost: here\r\nx: y');
    const body = await groupOf(
      'POST /livez HTTP/1.1\r\nhost: here\r\ncontent-length: 1000\r\n\r\nhalf',
    );
    const newer = await ConnectionGroup.of(target, 2 * OVERFULL.http, () => undefined);
    const flaws = {
      'a silent connection keeps its place': !(await silent.allClosed(CUT_MS_MAX)),
      'half of the headers keep their place': !(await slow.allClosed(CUT_MS_MAX)),
      'half a body keeps its place': !(await body.allClosed(CUT_MS_MAX)),
    };
    for (const group of [silent, slow, body, newer]) group.resetAll();
    return finding(`3 x ${EACH} connections, then ${newer.size} more`, '', flaws);
  },
};

const longRequests: Attack = {
  name: 'http-long-headers',
  against: ['http'],
  async play(target) {
    const headers = `GET /livez HTTP/1.1\r\nhost: here\r\nx: ${'y'.repeat(70_000)}\r\n\r\n`;
    const long = await ConnectionGroup.of(target, EACH, (one) => one.send(Buffer.from(headers)));
    const garbage = await ConnectionGroup.of(target, EACH, (one) =>
      one.send(Buffer.alloc(1_000, 0xff)),
    );
    const longCut = await long.allClosed(CUT_MS_MAX);
    const garbageCut = await garbage.allClosed(CUT_MS_MAX);
    for (const group of [long, garbage]) group.resetAll();
    const told = [long.told[0], garbage.told[0]];
    return finding(`2 x ${EACH} connections`, told.join(' | '), {
      'long headers stay': !longCut,
      'garbage stays': !garbageCut,
      'nobody was told 431 and 400':
        !(told[0]?.includes('431') ?? false) || !(told[1]?.includes('400') ?? false),
    });
  },
};

const neverReads: Attack = {
  name: 'http-never-reads',
  against: ['http'],
  async play(target) {
    const asked = Buffer.from('GET /metrics HTTP/1.1\r\nhost: here\r\n\r\n'.repeat(500));
    const group = await ConnectionGroup.of(target, EACH, (one) => {
      one.stopReading();
      one.send(asked);
    });
    await pause(UNREAD_MS_MAX);
    // A socket that is not read does not notice that it was closed.
    group.readOn();
    await group.allClosed(READ_ON_MS);
    const { closed } = group;
    group.resetAll();
    return finding(`${EACH} times 500 questions, no answer read, ${closed} cut`, '', {
      [`${EACH - closed} connections that read nothing stay`]: closed < EACH,
    });
  },
};

export const HTTP_ATTACKS: readonly Attack[] = [halfRequests, longRequests, neverReads];
