/** Attacks with very many connections. */
import { setTimeout as pause } from 'node:timers/promises';
import { data, headers, message } from '../wire/frames.js';
import { ConnectionGroup } from '../wire/connection-group.js';
import { GREETING } from '../wire/grpc-connection.js';
import {
  finding,
  LISTENERS,
  GRPC_FACES,
  OVERFULL,
  streamPath,
  type Attack,
  type Listener,
} from './attack.js';

const CROWD: Readonly<Record<Listener, number>> = {
  proxy: 5_000,
  node: 2_000,
  peer: 300,
  http: 500,
};
const SETTLE_MS = 1_500;
const RESETS = 1_000;
/** The delay before the reset, so that the connection is busy when it is reset, ms. */
const BEFORE_RESET_MS = 20;
const RESET_MS_MAX = 5_000;

const idleCrowd: Attack = {
  name: 'idle-crowd',
  against: LISTENERS,
  async play(target, face) {
    const [count, allowed] = [CROWD[face], OVERFULL[face]];
    const group = await ConnectionGroup.of(
      target,
      count,
      (one) => {
        if (face !== 'http') one.greet();
      },
      { everyMs: 0.5 },
    );
    await pause(SETTLE_MS);
    const open = group.size - group.closed;
    const refusals = group.told.filter((text) => text.includes('which is its limit'));
    group.resetAll();
    return finding(`${count} connections, ${open} let in, ${refusals.length} told`, refusals[0], {
      [`${open} connections stay, over ${allowed}`]: open > allowed,
      'no connection got a reason': face !== 'http' && refusals.length === 0,
    });
  },
};

const resets: Attack = {
  name: 'tcp-resets',
  against: GRPC_FACES,
  // Measured: 50 to 180 ms on an idle machine, and up to 353 ms beside other stages.
  p99MsFloor: 500,
  async play(target, face) {
    const group = await ConnectionGroup.of(
      target,
      RESETS,
      (one, number) => {
        one.greet();
        // The reset comes in the middle of a message, of a greeting, or before any data.
        if (number % 3 < 2) one.send(headers(1, streamPath(face)));
        if (number % 3 === 0)
          one.send(data(1, GREETING), data(1, message(Buffer.alloc(100), 1_000)));
        setTimeout(() => {
          one.reset();
        }, BEFORE_RESET_MS);
      },
      { everyMs: 2 },
    );
    const areOver = await group.allClosed(RESET_MS_MAX);
    return finding(`${RESETS} connections reset in mid-stream`, '', {
      'a reset connection is still open': !areOver,
    });
  },
};

export const CROWDS: readonly Attack[] = [idleCrowd, resets];
