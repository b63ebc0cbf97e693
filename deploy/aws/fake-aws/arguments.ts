/** Parses the arguments of an `aws` command for the fake AWS, and defines how a call fails. */

export class CallError extends Error {
  /** The exit statuses of the real command: 252 for unknown arguments, 254 for a request that AWS refuses. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Fails a call as one that AWS refuses. */
export function refuse(message: string): never {
  throw new CallError(254, message);
}

export class Arguments {
  readonly service: string;
  readonly verb: string;
  readonly others: readonly string[];
  readonly #options = new Map<string, readonly string[]>();

  /**
   * Options have the form `--name value ...`. `others` are the positional arguments: those before the first option, and
   * those of s3. `files` are the contents of values such as file://path.
   */
  constructor(words: readonly string[], files: Readonly<Record<string, string>> = {}) {
    const [service = '', verb = '', ...rest] = words;
    this.service = service;
    this.verb = verb;
    if (service === 's3') {
      this.others = rest.filter((word) => !word.startsWith('--'));
      return;
    }
    const firstOption = rest.findIndex((word) => word.startsWith('--'));
    this.others = firstOption === -1 ? rest : rest.slice(0, firstOption);
    let values: string[] = [];
    for (const word of rest.slice(this.others.length)) {
      if (word.startsWith('--')) {
        values = [];
        this.#options.set(word.slice(2), values);
      } else {
        values.push(files[word] ?? word);
      }
    }
  }

  list(name: string): readonly string[] {
    const values = this.#options.get(name);
    if (values === undefined) {
      throw new CallError(252, `${this.service} ${this.verb}: --${name} is required`);
    }
    return values;
  }

  one(name: string): string {
    const [value, ...more] = this.list(name);
    if (value === undefined || more.length > 0) {
      throw new CallError(252, `${this.service} ${this.verb}: --${name} takes one value`);
    }
    return value;
  }

  /** Parses the values of an option that match `pattern`, whose two groups are a key and its value. */
  pairs(name: string, pattern: RegExp): Record<string, string> {
    const matches = this.list(name)
      .map((word) => pattern.exec(word))
      .filter((match) => match !== null);
    return Object.fromEntries(matches.map(([, key = '', value = '']) => [key, value]));
  }

  /** Returns whether there is a --query. JMESPath is not implemented, so any other query than `known` is an error. */
  hasQuery(known: string): boolean {
    if (this.has('query') && this.one('query') !== known)
      throw new CallError(252, `the fake AWS knows only the query ${known} here`);
    return this.has('query');
  }

  has(name: string): boolean {
    return this.#options.has(name);
  }
}
