/** Asks one process for its status, for `relevo doctor`. */
import { offsetOfAnswer } from '#core/diagnostics/clock-offset.js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import type { StatusReader } from '../environment.js';
import { retryIfSlow } from './slow-server.js';

export type Answer =
  | {
      readonly kind: 'answered';
      /** The cluster as the process sees it. */
      readonly view: ClusterView;
      /** How far the clock of the process is ahead of this host's clock, in ms. */
      readonly aheadMs: number;
    }
  | { readonly kind: 'failed'; readonly failure: string };

/** Returns the views of the processes that answered. */
export const viewsOf = (answers: readonly Answer[]): ClusterView[] =>
  answers.flatMap((answer) => viewOf(answer) ?? []);

export const viewOf = (answer: Answer | undefined): ClusterView | null =>
  answer?.kind === 'answered' ? answer.view : null;

/** Reads the status and closes the connection. It never rejects. */
export async function queryStatus(status: StatusReader, address: string): Promise<Answer> {
  try {
    return await retryIfSlow(address, async (timeoutMs): Promise<Answer> => {
      const sentAt = Date.now();
      const view = await status.read(timeoutMs);
      const aheadMs = offsetOfAnswer(view.clockMs, sentAt, Date.now());
      return { kind: 'answered', view, aheadMs };
    });
  } catch (error) {
    const failure = error instanceof Error ? error.message : String(error);
    return { kind: 'failed', failure };
  } finally {
    status.close();
  }
}
