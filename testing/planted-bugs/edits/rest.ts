import type { Edit } from './edit.js';

export const REST_EDITS: readonly Edit[] = [];
