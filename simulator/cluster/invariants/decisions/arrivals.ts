/** The requests that a process has received and not begun to answer, with the times of their arrival. */
import { RequestKind, type Reply, type Request } from '#core/envelope/frames.js';

interface Arrival {
  readonly request: Request;
  readonly at: number;
}

const UNTIMED_KINDS: readonly number[] = [RequestKind.grant, RequestKind.cancel, RequestKind.ping];

export class Arrivals<Connection> {
  private readonly connections = new Map<Connection, Map<number, Arrival>>();

  add(connection: Connection, requests: readonly Request[], at: number): void {
    const open = this.connections.get(connection) ?? new Map<number, Arrival>();
    this.connections.set(connection, open);
    for (const request of requests) {
      // The network may duplicate a forwarded request.
      if (open.has(request.id) || UNTIMED_KINDS.includes(request.kind)) continue;
      open.set(request.id, { request, at });
    }
  }

  take(connection: Connection, { id }: Reply): Arrival | undefined {
    const open = this.connections.get(connection);
    const arrival = open?.get(id);
    open?.delete(id);
    return arrival;
  }

  close(connection: Connection): void {
    this.connections.delete(connection);
  }
}
