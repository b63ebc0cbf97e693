import fc from 'fast-check';
import { sized } from '#testing/jest/size.js';
import { PollGroup, type Poll } from './poll-group.js';

interface TestPoll extends Poll {
  /** The version of the subject when the poll arrived. */
  readonly arrivedAt: number;
  mayWait: boolean;
}

/** A group with a subject whose tag is the number of its changes. */
class World {
  readonly group = new PollGroup<TestPoll>();
  readonly open = new Set<TestPoll>();
  readonly reads: string[] = [];
  version = 0;
  #read: { version: number; keysOnly: boolean } | null = null;
  #watchedVersion = 0;

  join(known: number, mayWait = true): void {
    const poll = { isKnown: (tag: string) => tag === `${known}`, arrivedAt: this.version, mayWait };
    this.open.add(poll);
    this.group.join(poll, mayWait);
    this.proceed();
  }

  endWait(poll: TestPoll): void {
    poll.mayWait = false;
    this.group.endWait(poll);
    this.proceed();
  }

  deliverEvent(): void {
    if (this.group.isWatching && this.#watchedVersion < this.version) this.group.wake(false);
    this.proceed();
  }

  finishRead(): void {
    if (this.#read === null) return;
    const { version, keysOnly } = this.#read;
    this.#read = null;
    const { changed, unchanged, beginsWatch } = this.group.finishRead(`${version}`);
    if (beginsWatch) this.#watchedVersion = version;
    for (const poll of [...changed, ...unchanged]) {
      expect(this.open.delete(poll)).toBe(true);
      expect(version).toBeGreaterThanOrEqual(poll.arrivedAt);
    }
    for (const poll of changed)
      expect([poll.isKnown(`${version}`), keysOnly]).toEqual([false, false]);
    for (const poll of unchanged)
      expect([poll.isKnown(`${version}`), poll.mayWait]).toEqual([true, false]);
    this.proceed();
  }

  proceed(): void {
    const read = this.group.beginRead();
    if (read === null) return;
    expect(this.#read).toBeNull();
    this.#read = { version: this.version, keysOnly: read.keysOnly };
    this.reads.push(read.keysOnly ? 'keys' : 'whole');
  }

  settle(): void {
    for (let step = 0; step < 5; step++) {
      this.deliverEvent();
      this.finishRead();
    }
    expect(this.#read).toBeNull();
  }
}

test('in any order of events, no answer is stale, and only polls of the present state stay', () => {
  const step = fc.tuple(fc.nat(6), fc.nat(3));
  const property = fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
    const world = new World();
    for (const [kind, number] of steps) {
      const poll = [...world.open][number];
      if (kind <= 1) world.join(world.version - number, kind === 0);
      else if (kind === 2) world.version += 1;
      else if (kind === 3) world.deliverEvent();
      else if (kind === 4) world.finishRead();
      else if (poll !== undefined && kind === 5) world.endWait(poll);
      else if (poll !== undefined && world.open.delete(poll)) world.group.leave(poll);
    }
    world.settle();
    for (const poll of world.open)
      expect([poll.mayWait, poll.isKnown(`${world.version}`), world.group.isWatching]).toEqual([
        true,
        true,
        true,
      ]);
  });
  fc.assert(property, { numRuns: sized(300) });
});

test('a change costs one read, however many polls follow it', () => {
  const world = new World();
  for (let round = 0; round < 3; round++) {
    for (let count = 0; count < 20; count++) world.join(world.version);
    world.settle();
    world.version += 1;
    world.settle();
    expect(world.open.size).toBe(0);
  }
  expect(world.reads).toEqual(['keys', 'whole', 'whole', 'whole']);
});

test('after a gap in the history, the polls that waited get the content, even with an equal tag', () => {
  const world = new World();
  world.join(0);
  world.settle();
  world.group.wake(true);
  expect(world.group.beginRead()).toMatchObject({ keysOnly: false });
  world.join(0);
  expect(world.group.finishRead('0').changed).toEqual([...world.open].slice(0, 1));
});
