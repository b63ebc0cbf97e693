import { setImmediate as turn } from 'node:timers/promises';
import { schedule } from './schedule.js';
import type { Lane } from './stage.js';
import { STAGES } from './stages.js';

test('each stage runs once, and only beside what its lane allows', async () => {
  const started: string[] = [];
  const running: Lane[] = [];
  const together = new Set<string>();
  await schedule(STAGES, async ({ name, lane }) => {
    started.push(name);
    for (const other of running) together.add([lane, other].sort().join(' with '));
    running.push(lane);
    // Idle stages take long, so that they meet both other lanes.
    for (let turns = lane === 'idle' ? STAGES.length : 1; turns > 0; turns -= 1) await turn();
    running.splice(running.indexOf(lane), 1);
  });
  expect(started.sort()).toEqual(STAGES.map(({ name }) => name).sort());
  expect([...together].sort()).toEqual([
    'alone with idle',
    'idle with idle',
    'idle with paired',
    'paired with paired',
  ]);
});
