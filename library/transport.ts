/**
 * A transport opens links for `Calls`; a link is one envelope stream to a proxy or node. Programs use the network
 * transport below. A proxy, which calls its own router, and the tests have transports in memory.
 */
import timers from 'node:timers';
import { ConnectTimeout } from '#core/failure-detector/connect-timeout.js';
import { hostOf } from '#runtime/text/addresses.js';
import { isLoopback, type TlsIdentity } from '#runtime/tls/index.js';
import { PeerKind } from '#proto/generated/relevo/v1/envelope.js';
import { dialEnvelopeStream, type EnvelopeStreamEvents } from '#runtime/rpc/envelope/dial.js';
import { GREETING_TIMEOUT_MS } from '#runtime/rpc/transport/channel-options.js';
import { RotatingNames } from '#runtime/rpc/transport/rotating-names.js';
import type { Reply, Request, Welcome } from '#core/envelope/frames.js';
import { PROGRAM } from '#core/identity/versions.js';

/**
 * The events of a link: replies come between `connected` and `lost`. No handler is called before `dial` has returned.
 */
export interface LinkEvents {
  connected(welcome: Welcome): void;
  /** The origin or the nodes have changed. */
  updated?(welcome: Welcome): void;
  /** `rejected` means that the other side refused us, and would do so again. This is not called after `close()`. */
  lost(reason: string, rejected: boolean): void;
  replies(replies: readonly Reply[]): void;
  /** The handshake, or a slow transfer in either direction, has advanced. So the server is alive. */
  receiving?(): void;
}

export interface Link {
  send(requests: Request[]): void;
  /** Closes the link immediately. No event follows. */
  close(): void;
}

export interface Transport {
  /** Makes one attempt to connect. A failure is reported through `lost`; `dial` never throws. */
  dial(endpoint: string, events: LinkEvents): Link;
  /**
   * Starts a timer that does not keep the process alive, and returns the function that clears it. Without this method,
   * a client dials nothing before its first call.
   */
  startBackgroundTimer?(ms: number, run: () => void): () => void;
  /** Called when nothing will be dialled any more. */
  close?(): void;
}

/** A test that runs all its fake timers must not start an endless series of dials. */
const realTimers = { setTimeout: timers.setTimeout, clearTimeout: timers.clearTimeout };

/** Opens envelope streams over gRPC to endpoints of the form `host:port`. Without an `identity`, they use no TLS. */
export function networkTransport(
  name: string,
  clusterId: string,
  identity: TlsIdentity | null,
): Transport {
  const kind = PeerKind.PEER_KIND_CLIENT;
  const greeting = { ...PROGRAM, kind, clusterId, name };
  const timeout = new ConnectTimeout(GREETING_TIMEOUT_MS);
  const names = new RotatingNames();
  return {
    dial: (endpoint, events) => {
      const handlers: EnvelopeStreamEvents = {
        connecting: () => events.receiving?.(),
        connected: (welcome) => {
          // Only the same proxy could deduplicate a retried write.
          names.rotates = welcome.hasLocalSessions !== true;
          events.connected(welcome);
        },
        updated: (welcome) => events.updated?.(welcome),
        lost: (end) => events.lost(end.message, end.rejected),
        replies: (replies) => events.replies(replies),
        receiving: () => events.receiving?.(),
        // Nodes send their state only to proxies.
        state: () => undefined,
      };
      return dialEnvelopeStream(endpoint, greeting, handlers, { identity, timeout, names });
    },
    startBackgroundTimer: (ms, run) => {
      const timer = realTimers.setTimeout(run, ms).unref();
      return () => realTimers.clearTimeout(timer);
    },
    close: () => identity?.close(),
  };
}

/** Keeps unencrypted connections on this machine. The endpoints were checked before, but a learned node was not. */
export function onlyLoopback(transport: Transport): Transport {
  const refusal = rejectingTransport('it is on another machine, which needs TLS or `plaintext`');
  return {
    ...transport,
    dial: (address, events) =>
      (isLoopback(hostOf(address)) ? transport : refusal).dial(address, events),
  };
}

/** Rejects each dial, so that each call fails at once with this message. */
export function rejectingTransport(message: string): Transport {
  return {
    dial: (_endpoint, events) => {
      const rejection = setImmediate(() => events.lost(message, /* rejected */ true));
      return { send: () => undefined, close: () => clearImmediate(rejection) };
    },
  };
}
