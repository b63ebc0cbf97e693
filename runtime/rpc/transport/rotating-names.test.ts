import { HostNames } from './host-names.js';
import { RotatingNames } from './rotating-names.js';

async function connectFourTimes(addresses: readonly string[], rotates = true): Promise<string[]> {
  const names = new RotatingNames(new HostNames({ lookup: () => Promise.resolve(addresses) }));
  names.rotates = rotates;
  const reached: string[] = [];
  while (reached.length < 4) {
    const order = await names.addressesOf('proxy');
    expect(order.toSorted()).toEqual(addresses.toSorted());
    names.reached('proxy', order[0] ?? '');
    reached.push(order[0] ?? '');
  }
  return reached;
}

test('new connections take turns among the addresses of a name', async () => {
  const [a, b, c] = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
  expect(await connectFourTimes([b, a, c])).toEqual([b, c, a, b]);
  expect(await connectFourTimes([b, a, c], /* rotates */ false)).toEqual([b, b, b, b]);
});

test('they keep to the family that has answered', async () => {
  expect(new Set(await connectFourTimes(['::1', '127.0.0.1']))).toEqual(new Set(['::1']));
});
