import type { Edit } from './edit.js';

export const NODE_EDITS: readonly Edit[] = [];
