import fc from 'fast-check';
import { ALL_METHODS } from '../../../../core/api/methods.js';
import { encode } from '../../../../core/protobuf/index.js';
import { anyMessage } from '../../../../core/protobuf/testing/arbitraries.js';
import { toJson, toJsonChunks } from './json-responses.js';
import { referenceOf } from './testing/reference.js';

test.each(ALL_METHODS)('the JSON of a response of $name is that of protobufjs', ({ response }) => {
  const reference = referenceOf(response);
  fc.assert(
    fc.property(anyMessage(response), (message) => {
      const encoded = encode(response, message as never);
      const options = { longs: String, enums: String, bytes: String };
      const expected = reference.toObject(reference.decode(Buffer.from(encoded)), options);
      expect(JSON.parse(toJson(response, encoded))).toEqual(expected);
      expect(JSON.parse([...toJsonChunks(response, encoded, 0)].join(''))).toEqual(expected);
    }),
    { numRuns: 10 },
  );
});
