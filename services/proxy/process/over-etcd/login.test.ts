import { tokenIn } from '#runtime/rpc/caller.js';
import { createAuthHeaders, clientToken } from './login.js';

test.each([undefined, '', 'Bearer ', 'Bearer  ', ' ', 'nobody', 'a.1'])(
  "a client with the token %j never gets the rights of the proxy's certificate",
  (given) => {
    for (const token of [given, given && tokenIn(given)]) {
      expect(createAuthHeaders(clientToken({ token }))).toContainEqual([
        'grpcgateway-accept',
        'relevo',
      ]);
    }
  },
);
