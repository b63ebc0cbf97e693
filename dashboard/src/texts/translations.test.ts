import { phrase } from '#core/events/phrase.js';
import { language, translate } from './translations.js';

test('nested phrases are translated, and nodes and data stay as they are', () => {
  language.value = 'fr';
  const Reason = phrase('older-term', { term: 1, ownTerm: 2 });
  expect(translate(phrase('vote-refused', { node: 7, Reason }))).toBe(
    'refuse son vote à #7 : son mandat 1 est antérieur au mien, 2',
  );
  language.value = 'es';
  const Request = phrase('set', { key: 'leader', value: '{call}' });
  expect(translate(phrase('call-to-node', { call: 3, Request, node: 7 }))).toBe(
    'llamada 3: escribir leader = {call}, enviada a #7',
  );
});
