/** What happens to watches in the simulator. A run of many seeds must have each of these events. */
export const WATCH_EVENTS = [
  'watch',
  'watch request',
  'watch response',
  'watch message',
  'watch compacted',
  'watch refused',
  'watch too large',
  'rights check',
  'fragment',
  'dropped progress',
  'paused stream',
  'dropped response',
  'expired token',
  'lost member',
] as const;

/** Counts an event, and writes it to the trace. */
export type Note = (event: (typeof WATCH_EVENTS)[number], detail: () => string) => void;
