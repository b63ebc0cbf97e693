import { EVENT_TEXTS } from './event-texts.js';
import { translatedEvent } from './translation.js';

test('phrases within a sentence are translated, and nodes and data stay', () => {
  expect(translatedEvent('refuses its vote to #7: its term 1 is older than mine, 2', 'fr')).toBe(
    'refuse son vote à #7 : son mandat 1 est antérieur au mien, 2',
  );
  expect(translatedEvent('call 3: set leader = {1}, sent to #7', 'es')).toBe(
    'llamada 3: escribir leader = {1}, enviada a #7',
  );
});

test('a sentence with an unknown phrase is not half translated', () => {
  expect(translatedEvent('refuses its vote to #7: it rains', 'es')).toBeNull();
});

test('a translation uses only the slots of its pattern', () => {
  const wrong = Object.entries(EVENT_TEXTS).filter(([english, others]) =>
    others.some((text) => text.match(/\{\w\}/g)?.some((slot) => !english.includes(slot))),
  );
  expect(wrong).toEqual([]);
});
