/**
 * Reads the responses of one watch from a member of etcd, within the proxy's memory. etcd keeps the history, so the
 * reader can close its stream at any time, and resume on a new one. It does so when a response does not fit, and when its
 * client has stopped reading.
 */
import type { ClientMemory, Reservation } from '../../../../core/memory/client-memory.js';
import { failure, Outcome, type Request } from '../../../../core/session/frames.js';
import { SMALL_BYTES_MAX } from '../../api/core/index.js';
import { MemberWatch, type MemberWatchPorts, type WatchOptions } from './core/member-watch.js';
import { toErrorReply } from './failures.js';
import type { WatchCall, WatchCallEvents } from './watch-calls.js';

/**
 * A watch that is behind gets 1,000 revisions in one response. Above this size, it asks for fragments. It does not
 * always ask, because etcd needs quadratic time for them: minutes for the 100,000 small events of one delete.
 */
const WHOLE_BYTES_MAX = 16 * 1024 * 1024;
/** A client that does not read may hold the memory of its next events for this long. */
const PAUSE_MS_MAX = 2_000;
const TOO_LARGE =
  'the events of one revision exceed the memory of the proxy; watch fewer keys, or raise MAX_MEMORY';

interface ReaderPorts extends Pick<MemberWatchPorts, 'recordHeader' | 'reply'> {
  readonly openCall: (events: WatchCallEvents) => WatchCall;
  readonly pool: ClientMemory;
}

export class WatchReader {
  readonly watch: MemberWatch;
  readonly #requestId: number;
  readonly #ports: ReaderPorts;
  readonly #memory: Reservation;
  #call: WatchCall | null = null;
  #wantsFragments = false;
  #isReading = true;
  #isWaitingForMemory = false;
  #pauseTimer: NodeJS.Timeout | undefined;

  /** `open` starts it. Throws like the constructor of `MemberWatch`. */
  constructor(request: Request, options: WatchOptions, ports: ReaderPorts) {
    const { address = '', connection } = request.caller ?? {};
    this.#requestId = request.id;
    this.#ports = ports;
    this.#memory = ports.pool.open({ address, connection }, 'prefetched');
    const watchPorts: MemberWatchPorts = {
      send: (message) => this.#call?.send(message),
      read: (isReading) => this.#read(isReading),
      close: () => {
        this.#memory.release();
        this.#closeCall();
      },
      recordHeader: ports.recordHeader,
      reply: ports.reply,
    };
    this.watch = new MemberWatch(request, watchPorts, options);
  }

  open(): void {
    // Memory for which the reader has waited stays reserved until the first events are forwarded.
    let awaitedBytes = this.#memory.bytes;
    let responses = 0;
    let bufferedBytes = 0;
    const reserve = (): void => {
      if (this.#call === call)
        this.#reserve(Math.max(awaitedBytes, bufferedBytes + this.watch.heldBytes));
    };
    const call = this.#ports.openCall({
      received: (response) => {
        if (this.#call !== call) return;
        this.watch.receive(response);
        // The first response only confirms the watch.
        if (++responses > 1 && this.watch.heldBytes === 0) awaitedBytes = 0;
        reserve();
      },
      buffered: (bytes) => {
        bufferedBytes = bytes;
        const bytesMax = Math.min(WHOLE_BYTES_MAX, this.#ports.pool.bytesMax / 8);
        if (bytes > bytesMax && !this.#wantsFragments) {
          this.#wantsFragments = true;
          this.#reopen(0);
        } else reserve();
      },
      ended: (error) => {
        if (this.#call === call) this.watch.end(toErrorReply(this.#requestId, error, false));
      },
    });
    this.#call = call;
    this.#isWaitingForMemory = false;
    this.watch.start(this.#wantsFragments || !call.reportsMemory);
  }

  #read(isReading: boolean): void {
    this.#isReading = isReading;
    this.#stopPauseTimer();
    if (this.#call !== null) this.#call.read(isReading);
    else if (isReading && !this.#isWaitingForMemory) this.open();
  }

  #reserve(bytes: number): void {
    const { grantBytesMax } = this.#ports.pool;
    if (bytes > grantBytesMax) {
      this.watch.end(failure(this.#requestId, Outcome.refused, 'response-too-large', TOO_LARGE));
    } else if (bytes > SMALL_BYTES_MAX && !this.#memory.tryGrow(bytes)) {
      // A revision in fragments may be larger still.
      this.#reopen(Math.min(bytes + this.watch.heldBytes, grantBytesMax));
    } else {
      if (!this.#isReading) this.#pauseTimer ??= setTimeout(() => this.#reopen(0), PAUSE_MS_MAX);
      this.#memory.resize(bytes);
    }
  }

  /** Closes the stream, and resumes when the client reads and this much memory is free. */
  #reopen(bytes: number): void {
    this.#closeCall();
    this.#memory.resize(0);
    this.#isWaitingForMemory = this.#isReading;
    if (this.#isReading) this.#memory.wait(bytes, () => this.open());
  }

  #closeCall(): void {
    const call = this.#call;
    this.#call = null;
    call?.cancel();
    this.watch.dropIncomplete();
    this.#stopPauseTimer();
  }

  #stopPauseTimer(): void {
    clearTimeout(this.#pauseTimer);
    this.#pauseTimer = undefined;
  }
}
