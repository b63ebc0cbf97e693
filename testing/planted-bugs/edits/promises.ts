import type { Edit } from './edit.js';

export const PROMISE_EDITS: readonly Edit[] = [];
