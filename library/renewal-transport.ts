/** Gives each link of a transport the second link for late renewals. `session/renewal-link.ts` decides about it. */
import { RenewalLink } from './session/renewal-link.js';
import type { Link, LinkEvents, Transport } from './transport.js';

export function withRenewalLinks(transport: Transport): Transport {
  return { ...transport, dial: (endpoint, events) => dialBoth(transport, endpoint, events) };
}

function dialBoth(transport: Transport, endpoint: string, events: LinkEvents): Link {
  let second: Link | null = null;
  const secondEvents: LinkEvents = {
    connected: (welcome) => renewals.onSecondConnected(welcome, performance.now()),
    lost: () => renewals.onSecondLost(performance.now()),
    replies: (replies) => {
      const successes = renewals.onSecondReplies(replies, performance.now());
      if (successes.length > 0) events.replies(successes);
    },
  };
  const renewals = new RenewalLink({
    dial: () => (second = transport.dial(endpoint, secondEvents)),
    send: (requests) => second?.send(requests),
    hangUp: () => second?.close(),
  });

  // `renewals` gets each event first, because `events` may close the link, and nothing may be dialled after that.
  const first = transport.dial(endpoint, {
    connected: (welcome) => {
      renewals.onWelcome(welcome);
      events.connected(welcome);
    },
    updated: (welcome) => {
      renewals.onWelcome(welcome);
      events.updated?.(welcome);
    },
    lost: (reason, rejected) => {
      renewals.close();
      events.lost(reason, rejected);
    },
    replies: (replies) => {
      renewals.onReplies(replies, performance.now());
      events.replies(replies);
    },
    receiving: () => {
      renewals.onProgress(performance.now());
      events.receiving?.();
    },
  });
  return {
    send: (requests) => {
      renewals.onSent(requests, performance.now());
      first.send(requests);
    },
    close: () => {
      renewals.close();
      first.close();
    },
  };
}
