import { emptyRequest, RequestKind } from '#core/envelope/frames.js';
import { sanitizeCallers } from './trust-boundary.js';

test.each([
  ['client', undefined],
  ['plaintext-proxy', true],
  ['proxy', true],
] as const)('the flags for proxies in a request of a %s become %s', (sender, flag) => {
  const request = {
    ...emptyRequest(1, RequestKind.read),
    inProxySession: true,
    takesEvidence: true,
  };
  sanitizeCallers([request], sender, {});
  expect(request).toMatchObject({ inProxySession: flag, takesEvidence: flag });
});
