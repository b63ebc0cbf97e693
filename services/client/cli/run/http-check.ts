/** The option `--check` of `relevo run` and `relevo register`. */
import http from 'node:http';
import https from 'node:https';
import { errorCode } from '#runtime/lifecycle/file-calls.js';

/** As for a probe of Kubernetes, a status from 200 to 399 is healthy. `fetch` would refuse some ports. */
export function requireHealthy(url: URL, signal: AbortSignal): Promise<true> {
  const { get } = url.protocol === 'https:' ? https : http;
  // No certificate names the local address of a service. But a password goes only to a server that is verified.
  const rejectUnauthorized = url.username !== '' || url.password !== '';
  return new Promise((resolve, reject) => {
    get(url, { signal, agent: false, rejectUnauthorized }, (response) => {
      const { statusCode = 0 } = response;
      // A server may log an error if its client leaves before the end of the body.
      response.resume().on('close', () => {
        if (statusCode < 400) resolve(true);
        else reject(new Error(`its status is ${statusCode}`));
      });
    }).on('error', (error) => reject(new Error(error.message || errorCode(error))));
  });
}
