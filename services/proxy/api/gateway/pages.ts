/** The HTTP pages /version and /health, on the port for clients as in etcd, and on the HTTP port. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { send } from '../../../../runtime/telemetry/index.js';

/** The version of etcd whose API this is. Some clients use newer functions only if it is high enough. */
export const ETCD_VERSION = '3.7.4';

/** `notReady`: why the cluster does not accept requests; null: it does. Returns false for any other page. */
export function answerEtcdPage(
  { url = '/' }: IncomingMessage,
  response: ServerResponse,
  notReady: () => string | null,
): boolean {
  const path = url.split('?', 1)[0];
  if (path === '/version') {
    const etcdcluster = ETCD_VERSION.replace(/\d+$/, '0');
    sendJson(response, 200, { etcdserver: ETCD_VERSION, etcdcluster, storage: etcdcluster });
    return true;
  }
  if (path !== '/health') return false;
  const reason = notReady();
  const isHealthy = reason === null;
  sendJson(response, isHealthy ? 200 : 503, { health: String(isHealthy), reason: reason ?? '' });
  return true;
}

function sendJson(response: ServerResponse, status: number, body: object): void {
  send(response, status, JSON.stringify(body), 'application/json');
}
