/** A group of connections that all do the same. It opens a few at a time, and reports how they ended. */
import { setTimeout as pause } from 'node:timers/promises';
import { RawConnection, type Target } from './raw-connection.js';

interface CrowdOptions {
  /** Default true. */
  readonly acknowledges?: boolean;
  /** The pause between two connections, so that other processes get processor time. Default: 1. */
  readonly everyMs?: number;
}

const STEP_MS = 50;

export class ConnectionGroup {
  readonly #each: RawConnection[] = [];

  /** Opens this many connections, and calls `act` for each at once. */
  static async of(
    target: Target,
    count: number,
    act: (connection: RawConnection, number: number) => void,
    { acknowledges = true, everyMs = 1 }: CrowdOptions = {},
  ): Promise<ConnectionGroup> {
    const group = new ConnectionGroup();
    for (let number = 0; number < count; number += 1) {
      const connection = new RawConnection(target, { acknowledges });
      group.#each.push(connection);
      act(connection, number);
      await pause(everyMs);
    }
    return group;
  }

  get size(): number {
    return this.#each.length;
  }

  get closed(): number {
    return this.#each.filter(({ isClosed }) => isClosed).length;
  }

  /** The connections that got a message, by GOAWAY or as text. */
  get told(): readonly string[] {
    return this.#each.flatMap(({ goAway, text }) => {
      if (goAway !== null && goAway.text !== '') return [goAway.text];
      return text.startsWith('HTTP/1.1') ? [statusAndBody(text)] : [];
    });
  }

  get text(): string {
    return this.#each.find(({ text }) => text !== '')?.text ?? '';
  }

  /** Waits until the server has closed all of them. Returns false if it has not within `limitMs`. */
  async allClosed(limitMs: number): Promise<boolean> {
    const end = performance.now() + limitMs;
    while (this.closed < this.size && performance.now() < end) await pause(STEP_MS);
    return this.closed === this.size;
  }

  /** After `stopReading`. */
  readOn(): void {
    for (const connection of this.#each) connection.readOn();
  }

  resetAll(): void {
    for (const connection of this.#each) connection.reset();
  }
}

function statusAndBody(text: string): string {
  const [head = '', body = ''] = text.split('\r\n\r\n');
  return `${head.split('\r\n', 1)[0] ?? ''} ${body.trim()}`.trim();
}
