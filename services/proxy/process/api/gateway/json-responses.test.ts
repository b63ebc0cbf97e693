import fc from 'fast-check';
import { ALL_METHODS } from '#core/api/methods.js';
import { encode, splitFields, wrapInField, type MessageType } from '#core/protobuf/index.js';
import { anyMessage } from '#core/protobuf/testing/arbitraries.js';
import { toJson, toJsonChunks } from './json-responses.js';
import { referenceOf } from './testing/reference.js';
import { upTo } from '#testing/jest/size.js';

/** Gives each field its own part, also in nested messages. */
function toParts(type: MessageType, message: Uint8Array): Uint8Array[] {
  return splitFields(message).flatMap(({ number, whole, content }) => {
    const inner = type.byNumber[number]?.type?.();
    return inner && number < 16 ? wrapInField(number, toParts(inner, content)) : [whole];
  });
}

test.each(ALL_METHODS)('the JSON of a response of $name is that of protobufjs', ({ response }) => {
  const reference = referenceOf(response);
  fc.assert(
    fc.property(anyMessage(response), (message) => {
      const encoded = encode(response, message as never);
      const options = { longs: String, enums: String, bytes: String };
      const expected = reference.toObject(reference.decode(Buffer.from(encoded)), options);
      expect(JSON.parse(toJson(response, encoded))).toEqual(expected);
      for (const parts of [[encoded], toParts(response, encoded)]) {
        expect(JSON.parse([...toJsonChunks(response, parts, 0)].join(''))).toEqual(expected);
      }
    }),
    { numRuns: upTo(10) },
  );
});
