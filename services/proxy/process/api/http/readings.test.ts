import { encode } from '#core/protobuf/index.js';
import { RangeResponse } from '#proto/generated/messages.js';
import type { ApiCall } from '../handler.js';
import { prefixSubject } from './readings.js';

test.each([
  ['/v1/prefix/app/db', './db'],
  ['/v1/prefix/app%2Fdb', './app%2Fdb'],
  ['/v1/prefix/app/', './'],
  ['/v1/prefix/app/a:b>', './a%3ab%3e'],
])('the link to the next page of %s repeats the last segment', async (path, segment) => {
  const page = { kvs: [{ key: Buffer.from('app/db1') }], more: true };
  const send = () => Promise.resolve(encode(RangeResponse, page));
  const { answer } = await prefixSubject(send, 'app/', { limit: 1 }, path).read(
    {} as ApiCall,
    false,
  );
  expect(answer.headers['link']).toBe(`<${segment}?limit=1&after=app/db1>; rel="next"`);
});
