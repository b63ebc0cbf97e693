/** A simulated process that runs one program. It gives the library its clocks, its timers and its `Transport`. */
import type { Reply } from '#core/envelope/frames.js';
import type { Link, LinkEvents, Transport } from '#library/transport.js';
import { welcomeOf } from '#simulator/cluster/node/config.js';
import { Process, type Signal } from '#simulator/cluster/process.js';
import type { Platform, Timer } from './globals.js';
import { Line } from './line.js';
import { BALANCER, type LibraryWorld } from './world.js';

/** Why a dial fails if no process has the name of the endpoint. */
export const UNKNOWN_HOST = 'the host was not found';

export class Host extends Process implements Platform, Transport {
  /** The timers of the library that would keep a real process alive. */
  readonly timers = new Set<Timer>();
  /** The links that are open or being dialled, by their streams. */
  readonly links = new Map<number, LinkEvents>();
  readonly line = new Line(this);
  /** How many links have opened so far. */
  connections = 0;
  /** It is false if the clock is wrong, or from the first pause on. */
  isPunctual: boolean;
  /** A login fails if the password is set while it is checked. */
  wasLoginRefused = false;
  /** On this host, this address of a node leads to another cluster, as behind a tunnel. */
  foreignAddress: string | null = null;
  /** Runs after each turn of the program. */
  afterTurn = (): void => undefined;
  /** Runs when the program is about to learn that it must log in again. */
  onLoginEnded = (): void => undefined;

  constructor(
    override readonly world: LibraryWorld,
    number: number,
    name: string,
    private readonly rate = 1,
  ) {
    super(world, number, name, rate);
    this.isPunctual = rate === 1;
    world.add(this);
  }

  get wallClock(): number {
    return Math.floor(this.world.now);
  }

  draw(): number {
    return this.random.next();
  }

  startTimer(ms: number, run: () => void): Timer {
    let isCleared = false;
    const timer: Timer = {
      clear: () => {
        isCleared = true;
        timer.unref();
      },
      unref: () => {
        this.timers.delete(timer);
        return timer;
      },
    };

    this.timers.add(timer);
    this.after(ms / this.rate, () => {
      timer.unref();
      if (!isCleared) run();
    });
    return timer;
  }

  /** The program's own wait, which is not among `timers`. The signal ends it early. */
  wait(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        signal?.removeEventListener('abort', wake);
        resolve();
      };
      this.after(signal?.aborted ? 0 : ms, wake);
      signal?.addEventListener('abort', wake);
    });
  }

  /** Runs `work` on this host after this time. If it rejects, the seed fails. */
  spawn(ms: number, work: () => unknown): void {
    this.wait(ms).then(work).catch(this.world.fail);
  }

  startBackgroundTimer(ms: number, run: () => void): () => void {
    const timer = this.startTimer(ms, run).unref();
    return () => timer.clear();
  }

  /** An endpoint is the balancer, the name of a proxy or of a node, or an address that they have reported. */
  dial(endpoint: string, events: LinkEvents): Link {
    return this.line.carry(events, (lineEvents) => this.#connect(endpoint, lineEvents));
  }

  #connect(endpoint: string, events: LinkEvents): Link {
    const { world } = this;
    const target =
      endpoint === BALANCER ? this.random.pick(world.behindBalancer) : world.processAt(endpoint);
    if (target === undefined) {
      const lookup = this.startTimer(1, () => events.lost(UNKNOWN_HOST, false));
      return { send: () => undefined, close: () => lookup.clear() };
    }

    if (endpoint === this.foreignAddress) return this.#dialForeignNode(events);

    const greeting = { type: 'greeting', from: 'client', name: this.name } as const;
    const stream = world.network.dial('envelope', this.number, target.number, greeting, world.now);
    this.links.set(stream, events);
    return {
      send: (batch) => {
        const requests = this.requestsOnWire(batch);
        world.network.send(stream, 0, { type: 'requests', requests }, world.now);
      },
      close: () => {
        this.links.delete(stream);
        world.network.close(stream, 0, world.now);
      },
    };
  }

  /** It has the same cluster id, as all default clusters do. */
  #dialForeignNode(events: LinkEvents): Link {
    const { world } = this;
    const welcome = welcomeOf(world.plan, world.clusterId, { id: 1, name: 'foreign' });
    const greeting = this.startTimer(1, () => {
      world.note('another cluster at a learned address');
      events.connected({ ...welcome, origin: 1 });
    });
    const send = (): void => world.check('another cluster gets no request', false, this.name);
    return { send, close: () => greeting.clear() };
  }

  override freeze(): void {
    this.isPunctual = false;
    super.freeze();
  }

  override say(what: string): void {
    super.say(what);
  }

  accept(): null {
    return null;
  }

  protected take(signal: Signal): void {
    this.world.enqueue({ platform: this, run: () => this.#handle(signal), ended: this.afterTurn });
  }

  #handle(signal: Signal): void {
    if (signal.type === 'timer' && signal.timer.kind === 'callback') signal.timer.run();
    if (!('stream' in signal)) return;

    const { id, answer } = signal.stream;
    const events = this.links.get(id);
    if (events === undefined) return;

    if (signal.type === 'received') {
      for (const message of signal.messages) {
        if (message.type === 'replies') this.#receive(id, message.replies);
        else if (message.type === 'welcome') this.links.get(id)?.updated?.(message.welcome);
      }
    } else if (signal.type === 'ended') {
      this.links.delete(id);
      events.lost('the stream ended', false);
    } else if (answer?.type === 'welcome') {
      this.connections += 1;
      events.connected(answer.welcome);
    }
  }

  #receive(stream: number, replies: readonly Reply[]): void {
    if (replies.some(({ code }) => code === 'login-expired')) this.onLoginEnded();
    if (replies.some(({ code }) => code === 'login-failed')) this.wasLoginRefused = true;
    this.links.get(stream)?.replies(replies);
  }

  protected boot(): void {
    // The program begins with `spawn`.
  }

  protected die(): void {
    // No fault crashes a host: for the others, that is like a long pause.
  }

  protected tick(): void {
    // The library sets its own timers.
  }

  protected deadline(): number {
    return Infinity;
  }
}
