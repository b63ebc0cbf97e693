import type { Edit } from './edit.js';

export const STORAGE_EDITS: readonly Edit[] = [];
