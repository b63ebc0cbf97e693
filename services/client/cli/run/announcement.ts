/** The key of `relevo register` and `run --register`. The supervisor says when it should exist. */
import type { RelevoClient } from '#library/index.js';
import { missingRightText, Registration } from '#library/registration.js';
import { quoteKey } from '#library/settings/layers.js';
import { commandFor, type Need } from './rights.js';

export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** In seconds. */
  readonly ttl?: number | undefined;
}

/** A registration works without the right to read, and then says what it lacks. */
export const needOf = ({ key }: Entry): Need => ({ key, access: 'read-write', tried: 'write' });

export class Announcement {
  readonly #client: RelevoClient;
  readonly #entry: Entry;
  readonly #note: (text: string) => void;
  #registration: Registration | null = null;
  #lastState = '';
  #hasWarned = false;

  constructor(client: RelevoClient, entry: Entry, note: (text: string) => void) {
    this.#client = client;
    this.#entry = entry;
    this.#note = note;
  }

  get isWanted(): boolean {
    return this.#registration !== null;
  }

  announce(): void {
    const { key, value, ttl } = this.#entry;
    this.#registration ??= new Registration(this.#client, key, value, { ttl })
      .on('announced', () => this.report('announced'))
      .on('absent', ({ message }) => this.report(`not announced: ${message}`))
      .on('warning', () => void this.#warn());
  }

  async withdraw(): Promise<void> {
    const registration = this.#registration;
    [this.#registration, this.#lastState] = [null, ''];
    await registration?.stop();
  }

  /** Prints the state of the key, if it is new. */
  report(state: string): void {
    if (state !== this.#lastState) this.#note(`${quoteKey(this.#entry.key)} is ${state}`);
    this.#lastState = state;
  }

  async #warn(): Promise<void> {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const command = await commandFor(this.#client, needOf(this.#entry));
    this.#note(missingRightText(this.#entry.key, command));
  }
}
