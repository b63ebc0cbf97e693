import { webcrypto } from 'node:crypto';
import { X509CrlGenerator } from '@peculiar/x509';
import { parseRevokedSerials } from './revocation.js';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

test('reads the lists of an independent encoder, and refuses a truncated one', async () => {
  const { privateKey: signingKey } = await webcrypto.subtle.generateKey(ALGORITHM, false, ['sign']);
  for (const serials of [[], ['10', '7fff', '1234567890abcdef12']]) {
    const entries = serials.map((serialNumber) => ({ serialNumber }));
    const list = await X509CrlGenerator.create(
      { issuer: 'CN=test', signingAlgorithm: ALGORITHM, signingKey, entries },
      webcrypto,
    );
    const der = Buffer.from(list.rawData);
    expect([...parseRevokedSerials(der)]).toEqual(serials);
    expect(() => parseRevokedSerials(der.subarray(0, -1))).toThrow('truncated');
  }
});

test('reads a list of 5,000 certificates', () => {
  const sequence = (...parts: string[]): string => {
    const content = parts.join('');
    return `3083${(content.length / 2).toString(16).padStart(6, '0')}${content}`;
  };
  const date = `170d${Buffer.from('260101000000Z').toString('hex')}`;
  const serials = Array.from({ length: 5_000 }, (_, index) => (0x1000 + index).toString(16));
  const entries = serials.map((serial) => sequence(`0202${serial}`, date));
  const list = sequence(sequence(sequence(), sequence(), date, sequence(...entries)));
  expect([...parseRevokedSerials(Buffer.from(list, 'hex'))]).toEqual(serials);
});
