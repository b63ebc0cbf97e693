import { ONCE } from '../../client/index.js';
import { checksRightsWithinTransactions, readRequest } from './methods.js';

test.each([
  ['Txn', '1205'],
  ['Range', '0a016118ffffffffffffffff7f'],
])('an unreadable %s is an error of the client, and no bug of the proxy', (method, hex) => {
  expect(() => readRequest(method, Buffer.from(hex, 'hex'))).toThrow(
    /^the request is not a valid message/,
  );
});

test('a login with a name that only the proxy would see is refused', () => {
  // The name `a`, and then `b` with a tag that is the same in its low 32 bits.
  const login = Buffer.from('0a0161' + '8a808080100162', 'hex');
  expect(() => readRequest('Authenticate', login)).toThrow('invalid field tag');
});

const [PUT, COMPARE] = ['0a0161', '0a031a0161'];

test.each([
  ['a put', 'Put', PUT, null],
  ['a put with prev_kv', 'Put', `${PUT}2001`, ONCE],
  ['a plain transaction', 'Txn', `12051203${PUT}`, null],
  ['a transaction with a comparison', 'Txn', `${COMPARE}12051203${PUT}`, ONCE],
  ['a transaction with a failure branch', 'Txn', `1a051203${PUT}`, ONCE],
])('%s gets a guard only if etcd then checks its rights', (_, method, hex, ifLax) => {
  const idOf = (isLax: boolean) =>
    readRequest(method, Buffer.from(hex, 'hex'), isLax).way.requestId;
  expect([idOf(false), idOf(true)]).toEqual([null, ifLax]);
});

test('which releases of etcd check all rights within transactions', () => {
  const versions = ['', '3.3.27', '3.4.23', '3.4.44', '3.5.29', '3.6.10', '3.6.11', '3.7.0'];
  expect(versions.filter(checksRightsWithinTransactions)).toEqual(['3.4.44', '3.6.11', '3.7.0']);
});
