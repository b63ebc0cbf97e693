import type { Edit } from './edit.js';

export const PROXY_EDITS: readonly Edit[] = [];
