import { decodeScript, encodeScript, type Script } from '#simulator/playground/index.js';
import { compressLink, decompressLink } from './link.js';

function scriptOf(text: string): Script {
  const files = [{ path: 'log/1.jsonl', text }];
  const start = { seed: 1, nodes: 1, files: [{ node: 1, name: 'ada', files }] };
  return { start, actions: [], events: 0, atMs: 0 };
}

test('a short script stays as it is, a long one is compressed, and both can be read back', async () => {
  const short = encodeScript(scriptOf('x'));
  expect(await compressLink(short)).toBe(short);
  expect(await decompressLink(short)).toBe(short);

  const script = scriptOf('{"index":1,"put":{"key":"ä","value":"1"}}\n'.repeat(2_000));
  const link = await compressLink(encodeScript(script));
  expect(link).toMatch(/^2\.[\w-]+$/);
  expect(link.length).toBeLessThan(encodeScript(script).length / 10);
  expect(decodeScript(await decompressLink(link))).toEqual(script);
});

test.each(['2.', '2.AAAA', '2.%%%'])('%s is not a script', async (link) => {
  await expect(decompressLink(link).then(decodeScript)).rejects.toThrow();
});
