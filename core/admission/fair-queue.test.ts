import fc from 'fast-check';
import { FairQueue, REQUEST_BYTES_MIN, SHARE_BYTES, type Lane, type Ticket } from './fair-queue.js';

const SMALL_PER_SHARE = SHARE_BYTES / REQUEST_BYTES_MIN;

/** A queue whose rounds end when the test says so. */
class Process {
  readonly #roundEnds: (() => void)[] = [];
  readonly queue = new FairQueue((done) => this.#roundEnds.push(done));
  /** The connection of each request, in the order in which they began. */
  readonly begun: string[] = [];

  send(address: string, connection: string, count: number, bytes = 0, lane: Lane = 'writes') {
    return Array.from({ length: count }, () => {
      const ticket = this.queue.enter(lane, address, connection, bytes);
      if (ticket.isWaiting) ticket.onTurn = () => this.begun.push(connection);
      else this.begun.push(connection);
      return ticket;
    });
  }

  endRound(): void {
    for (const done of this.#roundEnds.splice(0)) done();
  }
}

const finish = (tickets: readonly Ticket[]): void => tickets.forEach((ticket) => ticket.leave());

test('an address that has used up a share waits, and neither other addresses nor its other lanes do', () => {
  const process = new Process();
  process.send('flood', 'a', 5_000);
  expect(process.begun.splice(0)).toHaveLength(SMALL_PER_SHARE);
  process.send('polite', 'b', 1);
  process.send('flood', 'renewal', 1, 0, 'other');
  expect(process.begun).toEqual(['b', 'renewal']);
});

test('the connections of an address take turns, and a cancelled request gets none', () => {
  const process = new Process();
  const running = process.send('x', 'first', 1, 8 * SHARE_BYTES);
  process.send('x', 'a', 3);
  finish(process.send('x', 'gone', 2));
  process.send('x', 'b', 2);
  finish(running);
  process.endRound();
  expect(process.begun).toEqual(['first', 'a', 'b', 'a', 'b', 'a']);
});

test('the room of requests that finish at once is reused only in the next round', () => {
  const process = new Process();
  for (let i = 0; i < SMALL_PER_SHARE; i++) finish(process.send('x', 'a', 1));
  const [next] = process.send('x', 'a', 1);
  expect(next?.isWaiting).toBe(true);
  process.endRound();
  expect(next?.isWaiting).toBe(false);
});

test('an ordinary load never waits', () => {
  const process = new Process();
  for (let batch = 0; batch < 100; batch++) {
    const tickets = process.send('x', 'a', 100);
    expect(tickets.filter(({ isWaiting }) => isWaiting)).toEqual([]);
    finish(tickets);
    process.endRound();
  }
});

test('in any order of events, no address exceeds its share by more than one request, and each request gets its turn', () => {
  const step = fc.record({
    address: fc.constantFrom('x', 'y'),
    connection: fc.constantFrom('a', 'b'),
    bytes: fc.integer({ min: REQUEST_BYTES_MIN, max: 2 * SHARE_BYTES }),
    finished: fc.array(fc.nat(), { maxLength: 2 }),
    endsRound: fc.boolean(),
  });
  const property = fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
    const process = new Process();
    const open: { ticket: Ticket; address: string; bytes: number }[] = [];
    for (const { address, connection, bytes, finished, endsRound } of steps) {
      for (const ticket of process.send(address, connection, 1, bytes))
        open.push({ ticket, address, bytes });
      for (const at of finished) open.splice(at % (open.length + 1), 1)[0]?.ticket.leave();
      if (endsRound) process.endRound();
      process.queue.checkInvariants(open.map(({ ticket }) => ticket));
      const sizes = open
        .filter((request) => request.address === address && !request.ticket.isWaiting)
        .map((request) => request.bytes);
      expect(sizes.reduce((sum, size) => sum + size, 0) - Math.max(0, ...sizes)).toBeLessThan(
        SHARE_BYTES,
      );
    }
    for (let round = 0; round < steps.length; round++) {
      finish(open.map(({ ticket }) => ticket).filter(({ isWaiting }) => !isWaiting));
      process.endRound();
    }
    expect(open.filter(({ ticket }) => ticket.isWaiting)).toEqual([]);
  });
  fc.assert(property);
});

test('a request still waits when all others have finished, until the round ends', () => {
  const process = new Process();
  const running = process.send('client', 'a', SMALL_PER_SHARE);
  expect(process.queue.hasWaiting).toBe(false);
  process.send('client', 'a', 1);
  finish(running);
  expect(process.queue.hasWaiting).toBe(true);
  process.endRound();
  expect(process.queue.hasWaiting).toBe(false);
});
