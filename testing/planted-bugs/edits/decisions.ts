import type { Edit } from './edit.js';

export const DECISION_EDITS: readonly Edit[] = [];
