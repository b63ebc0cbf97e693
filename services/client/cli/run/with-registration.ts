/** The work of `relevo register`: the key exists only between the start of the program and its signal to stop. */
import http from 'node:http';
import https from 'node:https';
import process from 'node:process';
import { toClientOptions } from '#library/configuration.js';
import { Relevo, RelevoError } from '#library/index.js';
import { missingRightText, Registration } from '#library/registration.js';
import { quoteKey } from '#library/settings/layers.js';
import { errorCode } from '#runtime/lifecycle/file-calls.js';
import { StatusUnavailable } from '../cluster/status-client.js';
import type { ExitCode } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { commandFor } from './rights.js';
import { Supervision } from './supervision.js';

/** An outage delays the program's start by this time, and no more. */
const TRIAL_TIMEOUT_MS = 3_000;
const CLOSE_TIMEOUT_MS = 1_000;

export interface RegisterOptions {
  /** In seconds, like `grace`. */
  readonly ttl?: number;
  readonly grace: number;
  readonly check?: URL;
}

export function runRegistered(
  invocation: Invocation,
  [key, value]: readonly [Uint8Array, Uint8Array],
  words: readonly string[],
  { ttl, check: url, grace }: RegisterOptions,
): Promise<ExitCode> {
  const { settings, print } = invocation;
  if (settings.unreachableReason !== null) throw new StatusUnavailable(settings.unreachableReason);
  const note = (text: string): void => print.note(`relevo: ${quoteKey(key)} is ${text}`);

  return Supervision.passingSignals<null>(invocation, async (supervision) => {
    const client = new Relevo(settings.endpoints, { ...toClientOptions(settings), name: 'relevo' });
    let registration: Registration | undefined;
    try {
      // The cluster checks the rights for both branches, but runs only the empty one.
      await client
        .txn({ failure: [{ kind: 'put', key, value }] }, { timeoutMs: TRIAL_TIMEOUT_MS })
        .catch((error: unknown) => {
          if (!(error instanceof RelevoError) || error.outcome === 'refused') throw error;
          note(`not announced yet: ${error.reason}`);
        });
      return await supervision.run({
        words,
        graceMs: grace * 1_000,
        first: null,
        environmentOf: () => process.env,
        areEqual: () => true,
        onFailedStart: (text) => print.note(`relevo: ${text}`),
        key: {
          announce: () => {
            const check = url && ((signal: AbortSignal) => requireHealthy(url, signal));
            registration = new Registration(client, key, value, { ttl, check })
              .on('announced', () => note('announced'))
              .on('warning', () => {
                void commandFor(client, { access: 'read-write', key }).then((command) =>
                  print.note(`relevo: ${missingRightText(key, command)}`),
                );
              })
              .on('absent', ({ message }) => note(`not announced: ${message}`));
          },
          withdraw: async () => registration?.stop(),
        },
      });
    } finally {
      await client.close(CLOSE_TIMEOUT_MS);
    }
  });
}

/** As for a probe of Kubernetes, a status from 200 to 399 is healthy. `fetch` would refuse some ports. */
function requireHealthy(url: URL, signal: AbortSignal): Promise<true> {
  const { get } = url.protocol === 'https:' ? https : http;
  return new Promise((resolve, reject) => {
    // No certificate names the local address of a service. But a password goes only to a server that is verified.
    const rejectUnauthorized = url.username !== '' || url.password !== '';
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
