/** Separates the options that select a cluster from the words that `client` and `ssh` pass on unchanged. */

export interface Arguments {
  /** `--region` and `--name`, with their values. */
  readonly selection: readonly string[];
  /** All other words for this program. */
  readonly own: readonly string[];
  /** The words for the host. */
  readonly remote: readonly string[];
}

/** The number of words that belong to this program: `client`, and `ssh NAME`. */
const OWN_WORDS = new Map([
  ['client', 1],
  ['ssh', 2],
]);

export function splitArguments(words: readonly string[]): Arguments {
  const [selection, own, rest]: [string[], string[], string[]] = [[], [], [...words]];
  for (let word = rest[0]; word !== undefined; word = rest[0]) {
    if (/^--(?:region|name)(?:=|$)/.test(word))
      selection.push(...rest.splice(0, word.includes('=') ? 1 : 2));
    else if (own.length === OWN_WORDS.get(own[0] ?? '')) break;
    else own.push(...rest.splice(0, 1));
  }
  return { selection, own, remote: rest };
}
