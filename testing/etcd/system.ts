/** A server with etcd's API that plays programs, each on an empty store. */
import { StatusError } from '../bench/etcd/etcd-connection.js';
import { Connection } from './connection.js';
import { fromWire, toWire } from './json-form.js';
import {
  isRead,
  isSerializable,
  KEYS,
  PASSWORD,
  type Fields,
  type Program,
  type Request,
} from './program.js';
import { EVERYTHING, reset, type Changed } from './reset.js';
import { Watches, type Watched } from './watches.js';

/** An answer, or an error of gRPC. */
export type Answer = Fields;

export interface System {
  readonly name: string;
  play(program: Program): Promise<readonly Answer[]>;
}

export class Server implements System {
  readonly name: string;
  readonly #address: string;
  readonly #connection: Connection;
  /** What to add to a revision of the program. */
  #base = 0;
  /** The newest revision that an answer had. */
  #newest = 1;
  /** The tokens of the users that have logged in, in this program. */
  readonly #logins = new Map<string, string>();

  private constructor(name: string, address: string, connection: Connection) {
    this.name = name;
    this.#address = address;
    this.#connection = connection;
  }

  /** `address`: `host:port`. */
  static async open(name: string, address: string): Promise<Server> {
    return new Server(name, address, await Connection.open(address));
  }

  async play(program: Program): Promise<readonly Answer[]> {
    this.#base = await reset(this.#connection);
    this.#newest = 1;
    this.#logins.clear();
    const isWatched = program.some(({ method }) => method === 'Watch');
    const watches = isWatched ? new Watches(this.#address) : null;
    try {
      const answers = await this.#answers(program, watches);
      if (watches === null) return answers as Answer[];
      const last = await this.#changeAll();
      await watches.untilRevision(last);
      return answers.map<Answer>((answer) =>
        'events' in answer ? this.#seen(answer as Watched, last) : answer,
      );
    } finally {
      watches?.close();
    }
  }

  async #answers(program: Program, watches: Watches | null): Promise<(Answer | Watched)[]> {
    const answers: Promise<Answer | Watched>[] = [];
    for (const request of program) {
      // Reads between two writes see the same state, so they run at the same time.
      if (!isRead(request)) await Promise.all(answers);
      const answer =
        watches !== null && request.method === 'Watch'
          ? this.#watch(request.request, watches)
          : this.#answer(request);
      answers.push(answer);
      if (!isRead(request)) await answer;
    }
    return Promise.all(answers);
  }

  #watch(request: Fields, watches: Watches): Promise<Watched> {
    // A later start might never come.
    const start = Math.min(Number(request['start_revision'] ?? 0), this.#newest + 1);
    return watches.create(toWire({ ...request, start_revision: start }, this.#base) as object);
  }

  /** Returns a revision at which, or right after which, each watch sees an event, whatever it filters. */
  async #changeAll(): Promise<number> {
    const success = KEYS.map((key) => ({ request_put: { key: Buffer.from(key, 'latin1') } }));
    await this.#connection.call('Txn', { success });
    const { header } = (await this.#connection.call('DeleteRange', EVERYTHING)) as Changed;
    await this.#connection.call('Txn', { success });
    return Number(header.revision);
  }

  #seen({ responses, events }: Watched, last: number): Answer {
    const until = events.filter(({ kv }) => Number(kv.mod_revision) <= last);
    return fromWire({ responses, events: until }, this.#base) as Answer;
  }

  close(): void {
    this.#connection.close();
  }

  /** The token of the user; empty if the login is refused. */
  async #login(user: string): Promise<string> {
    const known = this.#logins.get(user);
    if (known !== undefined) return known;
    const request = { name: user, password: PASSWORD };
    const token = await this.#connection.call('Authenticate', request).then(
      (answer) => (answer as { readonly token: string }).token,
      (error: unknown) => {
        if (error instanceof StatusError) return '';
        throw error;
      },
    );
    if (token !== '') this.#logins.set(user, token);
    return token;
  }

  /** Asks a serializable read again until the answer is not older than the last write. */
  async #answer(request: Request): Promise<Answer> {
    const newest = this.#newest;
    for (;;) {
      const answer = await this.#ask(request);
      const { revision } = (answer['header'] ?? {}) as { readonly revision?: number };
      this.#newest = Math.max(this.#newest, revision ?? 0);
      if (revision === undefined || revision >= newest || !isSerializable(request)) return answer;
    }
  }

  async #ask({ method, request, user }: Request): Promise<Answer> {
    if (method === 'Watch') throw new Error('a watch has no single answer');
    try {
      const message = toWire(safe({ method, request }), this.#base) as object;
      const token = user === undefined ? '' : await this.#login(user);
      return fromWire(await this.#connection.call(method, message, token), this.#base) as Answer;
    } catch (error) {
      if (error instanceof StatusError) return { code: error.code, error: error.message };
      throw error;
    }
  }
}

/** Shrinking a program may remove the password of root. Authentication could then not be disabled again. */
function safe({ method, request }: Request): Fields {
  const isRoot = method === 'UserAdd' && request['name'] === 'root';
  return isRoot ? { name: 'root', password: PASSWORD } : request;
}
