import { METHODS } from '#core/api/methods.js';
import { MalformedMessage } from '#core/protobuf/index.js';
import { routeOverEtcd } from './routes.js';
import { checksRightsWithinTransactions } from '../../over-etcd/releases.js';

test('an unreadable transaction is an error of the client, and no bug of the proxy', () => {
  expect(() => routeOverEtcd(METHODS.Txn, Buffer.from('1205', 'hex'), false)).toThrow(
    MalformedMessage,
  );
});

const [PUT, COMPARE] = ['0a0161', '0a031a0161'];

test.each([
  ['a put', 'Put', PUT, 'write'],
  ['a put with prev_kv', 'Put', `${PUT}2001`, 'sentOnce'],
  ['a transaction with only puts', 'Txn', `12051203${PUT}`, 'write'],
  ['a transaction with a comparison', 'Txn', `${COMPARE}12051203${PUT}`, 'sentOnce'],
  ['a transaction with a failure branch', 'Txn', `1a051203${PUT}`, 'sentOnce'],
] as const)('%s gets a guard only if etcd then checks its rights', (_, name, hex, ifLax) => {
  const routes = [false, true].map((hasWeakChecks) =>
    routeOverEtcd(METHODS[name], Buffer.from(hex, 'hex'), hasWeakChecks),
  );
  expect(routes).toEqual(['write', ifLax]);
});

test('only releases of etcd with the fix are trusted to check rights within transactions', () => {
  const versions = ['', '3.3.27', '3.4.23', '3.4.44', '3.5.29', '3.6.10', '3.6.11', '3.7.0'];
  expect(versions.filter(checksRightsWithinTransactions)).toEqual(['3.4.44', '3.6.11', '3.7.0']);
});
