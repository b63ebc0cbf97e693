/** Deletes a key, or a range of keys, in one revision. */
import { auditedKeys, describeKeys } from '../text/descriptions.js';
import { transact } from '../execution.js';
import { FIRST_FORMAT } from '../format-level.js';
import { endFrom, keyProblem } from './limits.js';
import * as text from '../text/json-fields.js';
import { outlineOf } from '../sessions/outline.js';
import { encodable } from '../data/stored-pair.js';
import type { Delete, DeleteResult } from '../types.js';
import type { WriteDefinition } from './definition.js';

export const deleteRange: WriteDefinition<Delete, DeleteResult, 'DeleteRange'> = {
  kind: 'delete',
  formatLevel: FIRST_FORMAT,
  parse: {
    DeleteRange: ({ key, rangeEnd, prevKv }) =>
      keyProblem(key) ?? { kind: 'delete', key, end: endFrom(rangeEnd), prevKv },
  },

  authorize: (keys, rights) => rights.write(keys) ?? (keys.prevKv ? rights.read(keys) : null),
  isAudited: () => true,
  subject: auditedKeys,

  text: text.operation<Delete>('delete', {
    key: text.bytes('key'),
    end: text.bytesOrNull('end'),
    prevKv: text.flag('previous'),
  }),
  describe: (keys) => `delete ${describeKeys(keys)}`,

  execute: transact,
  remember: ({ revision, deleted }) => ({ revision, counts: [deleted] }),
  detailsMax: () => 1,
  recall: outlineOf,
  respond: ({ revision, deleted, previous }) => ({
    header: { revision },
    deleted,
    prevKvs: previous.map(encodable),
  }),
};
