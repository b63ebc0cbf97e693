/** Lets a Python program of a test import examples/relevo.py. */
import { join } from 'node:path';
import { ROOT } from '../../repository/tree.js';

export const PYTHON_ENVIRONMENT = {
  PYTHONPATH: join(ROOT, 'examples'),
  PYTHONDONTWRITEBYTECODE: '1',
};
