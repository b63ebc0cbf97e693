import { EventLoop } from './event-loop.js';
import type { DirectoryLease } from './lock/directory-lock.js';

/** A directory that is surely ours, or not; until it is decided. */
class Disputed implements DirectoryLease {
  isOurs = true;
  #decided: Promise<void> = Promise.resolve();
  decide: (isOurs: boolean) => void = () => undefined;

  isValid(): boolean {
    return this.isOurs;
  }

  renew(): Promise<void> {
    return this.waitUntilValid();
  }

  waitUntilValid(): Promise<void> {
    return this.#decided;
  }

  dispute(): void {
    this.isOurs = false;
    this.#decided = new Promise((resolve, reject) => {
      this.decide = (isOurs) => {
        this.isOurs = isOurs;
        if (isOurs) resolve();
        else reject(new Error('lost'));
      };
    });
  }
}

interface Named {
  readonly type: string;
}

function leased() {
  const heard: string[] = [];
  const machine = {
    handle: ({ type }: Named): void => {
      heard.push(type);
    },
    deadline: () => Infinity,
  };
  const lease = new Disputed();
  const errors: unknown[] = [];
  const eventLoop = new EventLoop<Named>((error) => errors.push(error), lease);
  eventLoop.run(machine);
  return { heard, lease, eventLoop, errors };
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test("while the directory may be another process's, nothing is heard; then all of it, in order", async () => {
  const { heard, lease, eventLoop, errors } = leased();
  eventLoop.handle({ type: 'before' });
  lease.dispute();
  eventLoop.handle({ type: 'a write is on the disk' });
  eventLoop.handle({ type: 'a vote is asked for' });
  await settled();
  expect(heard).toEqual(['before']);

  lease.decide(true);
  await settled();

  expect(heard).toEqual(['before', 'a write is on the disk', 'a vote is asked for', 'tick']);
  expect(errors).toEqual([]);
});

test('of a directory that was lost nothing is heard any more', async () => {
  const { heard, lease, eventLoop } = leased();
  lease.dispute();
  eventLoop.handle({ type: 'a write is on the disk' });

  lease.decide(false);
  await settled();
  eventLoop.handle({ type: 'tick' });
  await settled();

  expect(heard).toEqual([]);
});
