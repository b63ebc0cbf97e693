import { callerOf, metadataOf, sanitizeMetadata } from './caller.js';

const NAMES = {
  'caller without TLS': undefined,
  client: { nodeId: null, isService: false, name: 'eve' },
  service: { nodeId: null, isService: true, name: '' },
};

test.each([
  ['caller without TLS', 'proxy', undefined, 'real'],
  ['caller without TLS', 'node', undefined, 'claimed'],
  ['client', 'proxy', 'eve', 'real'],
  ['client', 'node', 'eve', 'real'],
  ['service', 'proxy', undefined, 'real'],
  ['service', 'node', 'root', 'claimed'],
] as const)(
  'a %s that tells a %s that it is root counts as %s, with its %s address',
  (who, port, certificate, address) => {
    const metadata = metadataOf({ certificate: 'root', address: 'claimed' });
    sanitizeMetadata(metadata, NAMES[who], /* acceptsForwarded */ port === 'node');
    expect(callerOf({ metadata, getPeer: () => 'real:1' })).toMatchObject({ certificate, address });
  },
);
