import { addDuration, newDurations } from '#core/diagnostics/durations.js';
import { EventDurations, EVENT_BOUNDS_MS } from './event-durations.js';
import { EventLoop } from './event-loop.js';

/** What /metrics would tell, by name. */
function toldBy(durations: EventDurations): Record<string, unknown> {
  const told: Record<string, unknown> = {};
  durations.addTo({
    bucketed: (name, _help, bounds, _labels, read) => (told[name] = { bounds, readings: read() }),
    gauge: (name, _help, read) => (told[name] = read()),
  });
  return told;
}

test('events are counted by how long they took, for each type', () => {
  const durations = new EventDurations();
  const add = (type: string, ms: number): void => {
    const ofType = durations.byType.get(type) ?? newDurations(EVENT_BOUNDS_MS);
    durations.byType.set(type, ofType);
    addDuration(ofType, ms);
  };
  add('tick', 0.1);
  add('tick', 3);
  add('requests', 5_000);

  const { relevo_event_seconds: seconds, relevo_event_longest_seconds: longest } =
    toldBy(durations);
  expect(seconds).toEqual({
    bounds: [0.0001, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1],
    readings: [
      { labels: { event: 'tick' }, buckets: [1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0], sum: 0.0031 },
      { labels: { event: 'requests' }, buckets: [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1], sum: 5 },
    ],
  });
  expect(longest).toEqual([
    { labels: { event: 'tick' }, value: 0.003 },
    { labels: { event: 'requests' }, value: 5 },
  ]);
});

test('an event loop measures each event that it hands over', () => {
  const machine = { handle: () => undefined, deadline: () => Infinity };
  const eventLoop = new EventLoop<{ readonly type: 'asked' | 'tick' }>((error) => {
    throw error;
  });
  eventLoop.run(machine);
  eventLoop.handle({ type: 'asked' });
  eventLoop.handle({ type: 'tick' });
  eventLoop.handle({ type: 'asked' });
  eventLoop.close();

  const { relevo_event_seconds: seconds } = toldBy(eventLoop.durations);
  const { readings } = seconds as { readings: { labels: object; buckets: number[] }[] };
  const counts = readings.map(({ buckets }) => buckets.reduce((sum, count) => sum + count, 0));
  expect(readings.map(({ labels }) => labels)).toEqual([{ event: 'asked' }, { event: 'tick' }]);
  expect(counts).toEqual([2, 1]);
});
