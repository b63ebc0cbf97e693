/** Runs tasks in parallel on worker threads. */
import { Worker } from 'node:worker_threads';

/**
 * `program` must answer each task with one message. A worker ends when `next` has no task for it (null). Results arrive in
 * any order, and `take` declares their type. Rejects with the first error of a worker.
 */
export async function runWorkerPool(
  program: URL,
  workers: number,
  next: () => object | null,
  take: (result: never) => void,
): Promise<void> {
  const work = (worker: Worker): Promise<void> =>
    new Promise((resolve, reject) => {
      const assign = (): void => {
        const task = next();
        if (task === null) resolve();
        else worker.postMessage(task);
      };
      worker.on('message', (result: unknown) => {
        take(result as never);
        assign();
      });
      worker.on('error', reject);
      assign();
    });
  const pool = Array.from({ length: workers }, () => new Worker(program));
  try {
    await Promise.all(pool.map(work));
  } finally {
    await Promise.all(pool.map((worker) => worker.terminate()));
  }
}
