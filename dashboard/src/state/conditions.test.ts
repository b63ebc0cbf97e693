import { Playground } from '#simulator/playground/index.js';
import { checkConditions } from './conditions.js';
import { upTo } from '#testing/jest/size.js';

const FINE = { linkMs: 60, jitter: 0.1, loss: 0, heartbeatMs: 100, electionMs: 1_000 };

const leads = (playground: Playground): boolean =>
  playground.status(0).members.some(({ status }) => status?.role === 'leader');

test('settings with a warning have the predicted problem, and settings without one work', () => {
  const works = new Playground({ seed: 1, nodes: 3, linkMs: FINE.linkMs });
  works.advance(10_000);
  expect({ warning: checkConditions(FINE), leads: leads(works) }).toEqual({
    warning: null,
    leads: true,
  });

  const slow = { ...FINE, linkMs: 1_200 };
  const fails = new Playground({ seed: 1, nodes: 3, linkMs: slow.linkMs });
  fails.advance(upTo(120_000));
  expect(checkConditions(slow)?.reason.code).toBe('elections-impossible');
  expect(leads(fails)).toBe(false);
});

test('settings that the playground refuses are marked as refused', () => {
  const tooShort = { ...FINE, electionMs: 250 };
  expect(checkConditions(tooShort)).toMatchObject({ isRefused: true });
  expect(() => new Playground({ seed: 1, nodes: 3, electionMsMin: 250 })).toThrow(/electionMsMin/);
  expect(checkConditions({ ...FINE, loss: 0.6 })).toMatchObject({ isRefused: false });
});
