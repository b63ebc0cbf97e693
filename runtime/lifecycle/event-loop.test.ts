import { EventLoop } from './event-loop.js';
import type { DirectoryClaim } from './lock/directory-lock.js';

/** A directory that is surely ours, or not; until it is decided. */
class Disputed implements DirectoryClaim {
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

function claimed() {
  const heard: string[] = [];
  const machine = {
    handle: ({ type }: Named): void => {
      heard.push(type);
    },
    deadline: () => Infinity,
  };
  const claim = new Disputed();
  const errors: unknown[] = [];
  const eventLoop = new EventLoop<Named>((error) => errors.push(error), claim);
  eventLoop.run(machine);
  return { heard, claim, eventLoop, errors };
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test("while the directory may be another process's, nothing is heard; then all of it, in order", async () => {
  const { heard, claim, eventLoop, errors } = claimed();
  eventLoop.handle({ type: 'before' });
  claim.dispute();
  eventLoop.handle({ type: 'a write is on the disk' });
  eventLoop.handle({ type: 'a vote is asked for' });
  await settled();
  expect(heard).toEqual(['before']);

  claim.decide(true);
  await settled();

  expect(heard).toEqual(['before', 'a write is on the disk', 'a vote is asked for', 'tick']);
  expect(errors).toEqual([]);
});

test('of a directory that was lost nothing is heard any more', async () => {
  const { heard, claim, eventLoop } = claimed();
  claim.dispute();
  eventLoop.handle({ type: 'a write is on the disk' });

  claim.decide(false);
  await settled();
  eventLoop.handle({ type: 'tick' });
  await settled();

  expect(heard).toEqual([]);
});
