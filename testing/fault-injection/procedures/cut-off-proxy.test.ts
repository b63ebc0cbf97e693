import { verifyHolders, type Holder } from './cut-off-proxy.js';

const GOOD: Holder = {
  lostLease: false,
  silenceMs: 5_000,
  wrongEvents: 0,
  streams: { LeaseKeepAlive: ['cut:1', 'other:1'], Watch: ['cut:1', 'other:1'] },
};

test.each<[string, Partial<Holder>]>([
  ['a lost lease', { lostLease: true }],
  ['a silent watch', { silenceMs: 5_001 }],
  ['a missed event', { wrongEvents: 1 }],
  ['that no watch used the proxy', { streams: { ...GOOD.streams, Watch: ['other:1'] } }],
])('the verdict finds %s', (_mistake, changes) => {
  expect(verifyHolders([GOOD], 'cut:1').violations).toEqual([]);
  expect(verifyHolders([{ ...GOOD, ...changes }], 'cut:1').violations).toHaveLength(1);
});
