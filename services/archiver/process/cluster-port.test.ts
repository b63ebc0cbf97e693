import { mayNotRead } from '#core/kv/refusal.js';
import { RelevoError } from '#library/index.js';
import { hideKey } from './cluster-port.js';

test('a denial loses its key before the archiver logs it, and other errors stay', () => {
  const { code, message } = mayNotRead('eve', { key: 'sessions/q3Z', end: null });
  expect(() => hideKey(new RelevoError(code, 'refused', message))).toThrow(/^[^"]*role root$/);
  const compacted = new RelevoError('revision-compacted', 'refused', 'it is compacted');
  expect(() => hideKey(compacted)).toThrow(compacted);
});
