import { checkArchive } from './archive.js';

const GOOD = {
  ageMs: 0,
  isCurrent: true,
  hasGap: false,
  isDamaged: false,
  clocksDiffer: false,
  revision: 7,
  timeMs: 1,
};

test.each([
  ['isDamaged', 'bad'],
  ['hasGap', 'warn'],
  ['clocksDiffer', 'warn'],
])('a fresh report with %s has the grade %s', (field, grade) => {
  expect(checkArchive([{ ...GOOD, [field]: true }]).grade).toBe(grade);
});

test('an archiver that has fallen silent is bad, unless another proxy has a newer report', () => {
  const old = { ...GOOD, ageMs: 16 * 60_000 };
  expect(checkArchive([undefined, old]).grade).toBe('bad');
  expect(checkArchive([old, { ...old, ageMs: 60_000 }]).grade).toBe('ok');
});
