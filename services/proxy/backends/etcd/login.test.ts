import { tokenIn } from '../../../../runtime/rpc/caller.js';
import { fieldsFor, tokenOf } from './login.js';

test.each([undefined, '', 'Bearer ', 'Bearer  ', ' ', 'nobody', 'a.1'])(
  "a client with the token %j never gets the rights of the proxy's certificate",
  (given) => {
    for (const token of [given, given && tokenIn(given)]) {
      expect(fieldsFor(tokenOf({ token }))).toContainEqual(['grpcgateway-accept', 'relevo']);
    }
  },
);
