/** Reads past events through the watch of etcd's JSON gateway, which answers with one message on each line. */
import { readLines, type ProxyApi } from '../sources/proxy-api.js';
import { toPair, type Fields, type KeyValue } from './etcd-json.js';
import type { KeyEvent, WatchUpdate } from './short-watch.js';

interface WatchMessage {
  readonly result?: Fields<'compact_revision'> & {
    readonly header?: Fields<'revision'>;
    readonly created?: true;
    readonly canceled?: true;
    readonly fragment?: true;
    readonly events?: readonly { kv: KeyValue; prev_kv?: KeyValue }[];
  };
}

/** Yields the events from `revision` on. `request` has the other fields of etcd's WatchCreateRequest. */
export async function* watchFrom(
  api: ProxyApi,
  request: object,
  revision: number,
  signal: AbortSignal,
): AsyncGenerator<WatchUpdate> {
  // The answer to the progress request follows the past events.
  const body = [
    { create_request: { ...request, start_revision: revision } },
    { progress_request: {} },
  ];
  const response = await api.open('v3/watch', { body, signal });

  let compacted = 0;
  for await (const update of readUpdates(response)) {
    compacted = update.compacted;
    yield update;
  }

  // etcd cancels a watch that starts at a compacted revision. Retry from the oldest revision that it still has.
  if (compacted > revision) yield* watchFrom(api, request, compacted, signal);
}

/** Reads a watch until the server cancels it, or reports its progress. */
async function* readUpdates(response: Response): AsyncGenerator<WatchUpdate> {
  let events: KeyEvent[] = [];
  for await (const lines of readLines(response)) {
    // A long message on a slow line must not count as silence.
    yield { events: [], compacted: 0, reached: 0 };

    for (const line of lines) {
      const { result = {} } = JSON.parse(line) as WatchMessage;
      for (const { kv, prev_kv } of result.events ?? [])
        events.push({ ...toPair({ version: '0', ...kv }), previous: prev_kv && toPair(prev_kv) });
      // The events of a large revision come in several messages.
      if (result.fragment) continue;

      // A progress report has no flag of its own. It says that all events up to its revision were sent.
      const isProgress = events.length === 0 && !result.created && !result.canceled;
      const reached = isProgress ? result.header?.revision : events.at(-1)?.modRevision;
      yield {
        events,
        compacted: Number(result.compact_revision ?? 0),
        reached: Number(reached ?? 0),
      };
      if (isProgress || result.canceled) return;
      events = [];
    }
  }
}
