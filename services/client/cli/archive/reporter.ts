/** Makes the archiver's state visible: in its log, and at the proxies, which pass it to `doctor` and the metrics. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ArchiveClient } from '../../../../proto/generated/relevo/v1/admin.js';
import { metadataOf } from '../../../../runtime/rpc/caller.js';
import { clientTlsOptions } from '../../../../runtime/rpc/transport/client-tls.js';
import { openClient } from '../../../../runtime/rpc/transport/open-client.js';
import type { RelevoClient } from '../../index.js';
import { loadIdentity } from '../../library/tls.js';
import { Interrupted } from '../exit-code.js';
import type { Invocation } from '../invocation.js';
import { describeError } from './archive.js';

const REPORT_TIMEOUT_MS = 5_000;
const PAUSE_MS_MIN = 250;
const PAUSE_MS_MAX = 30_000;

export class Reporter {
  /** The client whose login the reports use. */
  client: RelevoClient | null = null;
  hasGap = false;
  readonly #invocation: Invocation;
  #failures = 0;

  constructor(invocation: Invocation) {
    this.#invocation = invocation;
  }

  log(text: string): void {
    this.#invocation.print.note(`${new Date().toISOString()} ${text}`);
  }

  /** Reports a failure, and waits before the next attempt. Throws `Interrupted` after Ctrl+C. */
  async backOff(error: unknown): Promise<void> {
    const { signal } = this.#invocation;
    if (signal.aborted) throw new Interrupted();
    const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** this.#failures++);
    this.log(`${describeError(error)} (next attempt in ${pauseMs / 1_000} s)`);
    this.report(false);
    await sleep(pauseMs, undefined, { signal }).catch(() => Promise.reject(new Interrupted()));
  }

  /** It does not wait for answers: a proxy that is down must not delay the archive, and a lost report only raises the age. */
  report(isCurrent: boolean): void {
    if (isCurrent && this.#failures > 0) this.log('the archive is up to date again');
    if (isCurrent) this.#failures = 0;
    const { hasGap } = this;
    const { endpoints, tls } = this.#invocation.settings;
    for (const endpoint of endpoints) {
      const identity = tls && loadIdentity(tls);
      const proxy = openClient(ArchiveClient, endpoint, clientTlsOptions(identity, endpoint));
      const options = { deadline: Date.now() + REPORT_TIMEOUT_MS };
      proxy.report(
        { isCurrent, hasGap },
        metadataOf({ token: this.client?.token }),
        options,
        () => {
          proxy.close();
          identity?.close();
        },
      );
    }
  }
}
