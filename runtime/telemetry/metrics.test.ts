import { Metrics } from './metrics.js';

test('requests that arrive in one turn of the event loop share one current result', async () => {
  const metrics = new Metrics({});
  let gathered = 0;
  metrics.gauge('relevo_gathered', 'How often it was read.', () => ++gathered);
  await metrics.text();
  const ask = () => new Promise<string>((resolve) => setImmediate(() => resolve(metrics.text())));
  const texts = await Promise.all(Array.from({ length: 20 }, ask));
  expect(new Set(texts).size).toBe(1);
  expect(texts[0]).toContain('relevo_gathered 2');
});
