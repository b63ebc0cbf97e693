/** Collects the names of the nodes while `inspect` reads a directory. Votes and memberships contain only ids. */
import {
  CommandMalformed,
  decodeCommand,
  FormatLevelCheck,
  Malformed,
  parseStateLine,
} from '../../../../core/kv/index.js';
import { PROGRAM } from '../../../../core/session/versions.js';
import { printableLine } from '../../../../core/text/safe-text.js';

export class MemberNames extends FormatLevelCheck {
  readonly #names = new Map<number, string>();

  constructor() {
    super(PROGRAM.formatMax);
  }

  readonly nameOf = (id: number): string => this.#names.get(id) ?? `node ${id}`;

  set(id: number, name: string): void {
    if (name !== '') this.#names.set(id, printableLine(name));
  }

  override add(text: string): void {
    super.add(text);
    const line = text.startsWith('{"member":') ? unlessMalformed(parseStateLine, text) : null;
    if (line?.kind === 'member') this.set(line.node, line.member.name);
  }

  override addCommand(text: string): void {
    super.addCommand(text);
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
