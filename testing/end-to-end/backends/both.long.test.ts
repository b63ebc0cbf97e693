/** The one list of tests that the library and the command pass on Relevo's nodes, and in front of etcd. */
import { onBothBackends } from './backends.js';
import { commandCases } from './command-cases.js';
import { historyCases } from './history-cases.js';
import { libraryCases } from './library-cases.js';
import { undoCases } from './undo-cases.js';
import { userCases } from './user-cases.js';

onBothBackends((clients, reportsProgress) => {
  // The history needs a cluster without a compaction, and the users turn authentication on.
  describe('the history', () => historyCases(clients, reportsProgress));
  describe('the library', () => libraryCases(clients));
  describe('the command', () => commandCases(clients));
  describe('undo', () => undoCases(clients));
  describe('users', () => userCases(clients));
});
