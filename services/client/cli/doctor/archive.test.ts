import { checkArchive } from './archive.js';

test('an archiver that has fallen silent is bad, unless another proxy has a newer report', () => {
  const old = { ageMs: 16 * 60_000, isCurrent: true, hasGap: false };
  expect(checkArchive([undefined, old]).grade).toBe('bad');
  expect(checkArchive([old, { ...old, ageMs: 60_000 }]).grade).toBe('ok');
});
