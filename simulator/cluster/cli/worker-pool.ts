/** Runs tasks in parallel on worker threads. */
import { Worker } from 'node:worker_threads';

type Answer = { readonly result: unknown } | { readonly error: unknown };

/**
 * `program` must answer each task with one message. A worker ends when `next` has no task for it (null).
 * Results arrive in any order, and `take` declares their type. If a worker throws or exits, `lose` gets its task,
 * and a new worker continues. Without `lose`, the pool rejects with an error that names the task.
 */
export async function runWorkerPool<Task extends object>(
  program: URL,
  workers: number,
  next: () => Task | null,
  take: (result: never) => void,
  lose: (task: Task, error: unknown) => void = giveUp,
): Promise<void> {
  const started: Worker[] = [];
  let isOver = false;
  const work = async (): Promise<void> => {
    let worker: Worker | null = null;
    for (let task = next(); task !== null; task = next()) {
      if (worker === null) {
        worker = new Worker(program);
        started.push(worker);
      }
      const answer = await ask(worker, task);
      if (isOver) return;
      if ('result' in answer) take(answer.result as never);
      else {
        worker = null;
        lose(task, answer.error);
      }
    }
  };
  try {
    await Promise.all(Array.from({ length: workers }, work));
  } finally {
    isOver = true;
    await Promise.all(started.map((worker) => worker.terminate()));
  }
}

function ask(worker: Worker, task: object): Promise<Answer> {
  return new Promise((resolve) => {
    const onError = (error: unknown): void => resolve({ error });
    const onExit = (status: number): void => onError(`it exited with status ${status}`);
    worker.once('error', onError).once('exit', onExit);
    worker.once('message', (result: unknown) => {
      worker.off('error', onError).off('exit', onExit);
      resolve({ result });
    });
    worker.postMessage(task);
  });
}

function giveUp(task: object, cause: unknown): never {
  throw new Error(`a worker ended during the task ${JSON.stringify(task)}`, { cause });
}
