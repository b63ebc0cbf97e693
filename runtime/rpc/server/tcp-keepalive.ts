/**
 * Turns on TCP keepalive for each connection that a node or proxy accepts. HTTP/1.1 has no PING, so only these probes
 * keep a firewall from forgetting an idle watch, and find a client whose host is gone.
 */
import type { Socket } from 'node:net';
import process from 'node:process';

/** etcd uses the same interval. */
const PROBE_INTERVAL_MS = 30_000;
/**
 * Node repeats an unanswered probe after this time, and closes the connection after ten probes.
 * Neither is configurable.
 */
const RETRY_INTERVAL_MS = 1_000;

/**
 * Probes the connection until it closes.
 *
 * With Node's fixed numbers, a network outage of 10 s could end a watch, and its client would never learn that.
 * So keepalive is on only for one probe at a time. Linux keeps counting the unanswered probes, and gives up after about
 * five minutes, as it does for etcd.
 */
export function keepAlive(socket: Socket): void {
  if (process.platform !== 'linux') {
    socket.setKeepAlive(true, PROBE_INTERVAL_MS);
    return;
  }
  const timer = setInterval(() => {
    // On an idle connection, this sends a probe at once. Keepalive is turned off again before the first retry is due.
    socket.setKeepAlive(true, RETRY_INTERVAL_MS);
    setTimeout(() => socket.setKeepAlive(false), RETRY_INTERVAL_MS / 2).unref();
  }, PROBE_INTERVAL_MS).unref();
  socket.once('close', () => clearInterval(timer));
}
