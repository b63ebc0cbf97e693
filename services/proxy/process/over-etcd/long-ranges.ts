/**
 * Reads a long range from etcd at the pace of its reader, for RangeStream and the library. `RangePages` decides how.
 */
import { apiError } from '../api/errors.js';
import type { ApiCall } from '../api/handler.js';
import { CallSignal } from '../api/open-call.js';
import type { EtcdHistory } from '../../over-etcd/history.js';
import { findCode } from '../../over-etcd/library/error-codes.js';
import { splitPage, type Page, type RangePages } from '../../over-etcd/range-pages.js';
import { toFailure } from './library/api-client.js';

interface RangePorts {
  /** Sends a RangeRequest, and counts the memory of the response until this call ends. */
  read(request: Uint8Array, call: ApiCall): Promise<Uint8Array>;
  /** Sends a part to the client, and resolves when the client can take another part. */
  write(part: Page): Promise<void>;
}

/**
 * Writes all parts but the last, and resolves with the last part. The last page counts as memory until `call` ends.
 * Rejects with the error of a port, or with `revision-compacted` if etcd was wiped or restored between two pages.
 */
export async function relayRange(
  pages: RangePages,
  call: ApiCall,
  history: EtcdHistory,
  ports: RangePorts,
): Promise<Page> {
  let epoch: number | null = null;
  // Each page has its own signal, whose end releases the memory of that page.
  let signal = new CallSignal();
  call.signal.addEventListener('abort', () => signal.end());

  // This is a function, so that no variable refers to a page while the next page waits for memory.
  async function relayPage(): Promise<Page | null> {
    const response = await ports
      .read(pages.request, { ...call, signal, page: pages.options })
      .catch((error: unknown) => {
        if (pages.retryAfter(findCode(toFailure(error)))) return null;
        throw error;
      });
    if (response === null) return null;
    epoch ??= history.seen.seenEpoch;
    if (epoch !== history.seen.seenEpoch) throw apiError('revision-compacted');
    for (const part of splitPage(pages.receive(response))) {
      if (signal.aborted) break;
      if (part.isLast) return part;
      await ports.write(part);
    }
    return null;
  }

  while (!call.signal.aborted) {
    const last = await relayPage();
    if (last !== null) return last;
    signal.end();
    signal = new CallSignal();
  }
  throw apiError('cancelled');
}
