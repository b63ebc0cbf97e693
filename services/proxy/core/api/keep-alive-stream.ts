/** One stream of LeaseKeepAlive. Each request goes to the back end by itself. While there is no leader, it waits like any other. */
import { METHODS } from '../../../../core/api/methods.js';
import { failureWith, type CallEvent, type CallMachine, type CallPorts } from './machine.js';

/** How many leases of one stream are kept alive at the same time. */
const IN_FLIGHT_MAX = 64;

export class KeepAliveStream implements CallMachine {
  readonly #ports: CallPorts;
  #lastId = 0;
  #inFlight = 0;
  #isFull = false;
  #hasAllRequests = false;
  #isOver = false;

  constructor(ports: CallPorts) {
    this.#ports = ports;
  }

  get takesRequests(): boolean {
    return this.#inFlight < IN_FLIGHT_MAX && !this.#isFull;
  }

  handle(event: CallEvent): void {
    if (this.#isOver) return;
    if (event.type === 'request') {
      this.#inFlight += 1;
      this.#ports.send(++this.#lastId, METHODS.LeaseKeepAlive, event.message, false);
    } else if (event.type === 'result') {
      const { result } = event;
      this.#inFlight -= 1;
      if (result.outcome !== 'ok') {
        this.#isOver = true;
        // In etcd, only this call says so when it has waited in vain for a leader.
        this.#ports.end(
          result.code === 'no-leader' ? failureWith('leader-required', result.message) : result,
        );
        return;
      }
      if (!this.#ports.write([result.payload])) this.#isFull = true;
    } else if (event.type === 'drained') this.#isFull = false;
    else if (event.type === 'requests-ended') this.#hasAllRequests = true;
    this.#isOver = event.type === 'cancelled' || (this.#hasAllRequests && this.#inFlight === 0);
    if (this.#isOver) this.#ports.end(null);
  }
}
