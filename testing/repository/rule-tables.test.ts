/**
 * Only tests and exercises can replace rules. They pass a table of their own, and cannot change the one of production.
 */
import { productionRules } from '#core/kv/index.js';
import { RULES } from '#core/raft/index.js';
import { RULES as STORAGE_RULES } from '#core/storage/index.js';
import { SESSION_RULES } from '#library/session/session.js';
import { NODE_RULES } from '#services/node/replica.js';
import { ROUTER_RULES } from '#services/proxy/router.js';

test('the tables that production uses are frozen', () => {
  const tables = [RULES, STORAGE_RULES, productionRules, NODE_RULES, ROUTER_RULES, SESSION_RULES];
  for (const table of tables) {
    expect(Object.keys(table).length).toBeGreaterThan(0);
    expect(Object.isFrozen(table)).toBe(true);
  }
});
