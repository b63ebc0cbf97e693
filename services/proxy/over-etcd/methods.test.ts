import { readRequest } from './methods.js';

test.each([
  ['KV/Txn', '1205'],
  ['KV/Range', '0a016118ffffffffffffffff7f'],
])('an unreadable %s is an error of the client, and no bug of the proxy', (method, hex) => {
  expect(() => readRequest(method, Buffer.from(hex, 'hex'))).toThrow(
    /^the request is not a valid message/,
  );
});
