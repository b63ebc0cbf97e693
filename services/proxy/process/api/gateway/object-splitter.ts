/**
 * Cuts a stream of JSON objects into the texts of single objects, for the streaming calls of the JSON gateway. The
 * splitter looks at each character only once. It follows only braces and strings: json-requests.ts checks the rest.
 */
import { InvalidJson } from './json-requests.js';
import { TextBuffer } from './text-buffer.js';

/** Where the next character stands. `after-backslash` is within a string too. */
type State = 'between-objects' | 'in-object' | 'in-string' | 'after-backslash';

export class ObjectSplitter {
  /** The beginning of the next object. */
  readonly rest = new TextBuffer();
  #state: State = 'between-objects';
  /** The number of open braces. */
  #depth = 0;

  /** Yields the objects that end in this part. Throws InvalidJson for anything but space between objects. */
  *add(part: string): Generator<string> {
    let start = 0;
    for (let offset = 0; offset < part.length; offset += 1) {
      const previous = this.#state;
      this.#state = this.#advance(part.charAt(offset));
      if (this.#state !== 'between-objects') continue;

      // The character was the last brace of an object, or else space.
      if (previous === 'in-object') yield this.rest.take() + part.slice(start, offset + 1);
      start = offset + 1;
    }
    this.rest.add(part.slice(start));
  }

  /** Counts the braces, and returns the state after this character. */
  #advance(character: string): State {
    switch (this.#state) {
      case 'between-objects':
        if (' \t\r\n'.includes(character)) return 'between-objects';
        if (character !== '{') throw new InvalidJson('invalid JSON: expected {');
        this.#depth = 1;
        return 'in-object';
      case 'in-object':
        if (character === '"') return 'in-string';
        if (character === '{') this.#depth += 1;
        if (character === '}') this.#depth -= 1;
        return this.#depth === 0 ? 'between-objects' : 'in-object';
      case 'in-string':
        if (character === '\\') return 'after-backslash';
        return character === '"' ? 'in-object' : 'in-string';
      case 'after-backslash':
        return 'in-string';
    }
  }
}
