/**
 * The write behind etcd's `DeleteRange` call. It deletes a key or a range of keys in one revision, alone or as a step
 * of a transaction. `execution.ts` changes the keys, and `definition.ts` explains the parts of an operation.
 */
import { describeForAudit, describeKeys } from '../text/descriptions.js';
import { transact } from '../execution.js';
import { checkKey } from './limits.js';
import * as text from '../text/json-fields.js';
import { buildOutline } from '../sessions/outline.js';
import { encodable } from '../data/stored-pair.js';
import type { Delete, DeleteResult } from '../types.js';
import type { WriteDefinition } from './definition.js';
import { parseRangeEnd } from '../data/key-range.js';

export const deleteRange: WriteDefinition<Delete, DeleteResult, 'DeleteRange'> = {
  kind: 'delete',
  parse: {
    DeleteRange: ({ key, rangeEnd, prevKv }) =>
      checkKey(key) ?? { kind: 'delete', key, end: parseRangeEnd(rangeEnd), prevKv },
  },

  authorize: (keys, rights) => rights.write(keys) ?? (keys.prevKv ? rights.read(keys) : null),
  isAudited: () => true,
  subject: describeForAudit,

  text: text.operation<Delete>('delete', {
    key: text.bytes('key'),
    end: text.bytesOrNull('end'),
    prevKv: text.flag('previous'),
  }),
  describe: (keys) => `delete ${describeKeys(keys)}`,

  execute: transact,
  // The session stores one detail, the count. A retry gets an outline: the result without the deleted pairs.
  remember: ({ revision, deleted }) => ({ revision, counts: [deleted] }),
  detailsMax: () => 1,
  recall: buildOutline,
  respond: ({ revision, deleted, previous }) => ({
    header: { revision },
    deleted,
    prevKvs: previous.map(encodable),
  }),
};
