/** A network whose outgoing links can be cut. Incoming messages still arrive. */
import type { Network } from '../core/ports.js';
import { CALLERS, type ActiveFaults } from './active-faults.js';

export function breakableNetwork(inner: Network, faults: ActiveFaults): Network {
  /**
   * Replies for proxies and clients, which are sent when the link works again: their streams stay open during the cut.
   */
  let held: Parameters<Network['reply']>[] = [];
  faults.onCallersReached(() => {
    const late = held;
    held = [];
    for (const reply of late) inner.reply(...reply);
  });
  return {
    ...inner,
    // Messages over a cut link are lost. The result is true, because a real sender does not notice this either.
    send: (to, message) => faults.isCut(to) || inner.send(to, message),
    reply: (connection, replies) => {
      if (faults.isCut(CALLERS)) held.push([connection, replies]);
      else inner.reply(connection, replies);
    },
    publish: (state) => {
      if (!faults.isCut(CALLERS)) inner.publish(state);
    },
  };
}
