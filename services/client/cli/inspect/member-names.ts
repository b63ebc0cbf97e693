/** Collects the names of the nodes while `inspect` reads a directory. Votes and memberships contain only ids. */
import { CommandMalformed, decodeCommand, Malformed, parseStateLine } from '#core/kv/index.js';
import type { StateReader } from '#core/storage/index.js';
import { printableLine } from '#core/text/safe-text.js';

export class MemberNames implements StateReader {
  readonly #names = new Map<number, string>();

  readonly nameOf = (id: number): string => this.#names.get(id) ?? `node ${id}`;

  set(id: number, name: string): void {
    if (name !== '') this.#names.set(id, printableLine(name));
  }

  add(text: string): void {
    const line = text.startsWith('{"member":') ? unlessMalformed(parseStateLine, text) : null;
    if (line?.kind === 'member') this.set(line.node, line.member.name);
  }

  addCommand(text: string): void {
    const command = text.startsWith('"member":') ? unlessMalformed(decodeCommand, text) : null;
    if (command?.kind === 'member') this.set(command.node, command.name);
  }
}

/** A damaged line has no name. The inspection reports the damage. */
function unlessMalformed<Parsed>(parse: (text: string) => Parsed, text: string): Parsed | null {
  try {
    return parse(text);
  } catch (error) {
    if (error instanceof Malformed || error instanceof CommandMalformed) return null;
    throw error;
  }
}
