/** Runs the production admission for the session streams of a simulated node or proxy. */
import { Admission, type AdmissionPorts, type Admitted } from '../../core/admission/admission.js';
import { SessionAdmission } from '../../core/admission/session-admission.js';
import { REQUEST_BYTES_CEILING } from '../../core/api/sizes.js';
import type { Reply, Request } from '../../core/session/frames.js';
import { PropertyBroken } from './invariants/broken.js';

/** The share is small, so that ordinary clients must also wait for the check of their login. */
const CONFIG = { requestBytesMax: REQUEST_BYTES_CEILING, poolBytes: 2 ** 23, shareBytes: 2 ** 18 };

interface Host extends AdmissionPorts {
  admit(connection: number, requests: Admitted<readonly Request[]>, isProxy: boolean): void;
  send(connection: number, replies: readonly Reply[]): void;
}

/** The ports for a cluster without users, in which no request waits. */
export const WITHOUT_USERS: AdmissionPorts = {
  areUsersOff: () => true,
  verify: () => undefined,
  after: () => undefined,
  rest: (done) => done(),
};

export class AdmittedStreams {
  private readonly admission: Admission;
  private readonly streams = new Map<number, SessionAdmission>();

  constructor(private readonly host: Host) {
    this.admission = new Admission(CONFIG, host);
  }

  receive(connection: number, frames: readonly Request[], now: number, isProxy = false): void {
    const stream =
      this.streams.get(connection) ??
      new SessionAdmission(
        this.admission,
        { connection: String(connection), isProxy },
        {
          admit: (requests) => this.host.admit(connection, requests, isProxy),
          refuse: (reply) => this.host.send(connection, [reply]),
          onAbuse: (reason) => {
            throw new PropertyBroken(
              'unanswered',
              `an honest client loses its connection: ${reason}`,
            );
          },
        },
        now,
      );
    this.streams.set(connection, stream);
    stream.receive(frames, now);
  }

  reply(connection: number, replies: readonly Reply[]): void {
    this.streams.get(connection)?.onReplies(replies);
    this.host.send(connection, replies);
  }

  close(connection: number): void {
    this.streams.get(connection)?.close();
    this.streams.delete(connection);
  }
}
