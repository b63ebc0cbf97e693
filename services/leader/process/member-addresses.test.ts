import { resolveAddress } from './member-addresses.js';

const update = (address: string) =>
  resolveAddress(
    { kind: 'change-member', action: 'update', node: 2, name: '', address, refusal: null },
    [],
    false,
  );

test('the address of a member is written as in NODES, and is recorded with its port', () => {
  expect(update('10.0.0.9')).toMatchObject({ address: '10.0.0.9:6787' });
  expect(update('bob:1/2')).toMatchObject({ address: 'bob:1/2' });
  expect(update('10.0.0.0/24')).toMatchObject({ code: 'invalid' });
});
